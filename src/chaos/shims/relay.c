/*
 * Delays and reorders the frames that an interface sends: what `tc netem` does, for kernels without it.
 *
 *   relay TAP INTERFACE DELAY_US JITTER_US REORDER_PERCENT
 *
 * The relay creates the device TAP and prints "ready". The caller then redirects the egress of INTERFACE to TAP. Each
 * frame waits DELAY_US, plus or minus up to JITTER_US, and leaves through INTERFACE, past the redirection. Frames keep
 * their order, except for REORDER_PERCENT of them, which do not wait. When standard input closes, the relay sends the
 * frames that it still holds and exits.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/if_packet.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { max_frame_bytes = 70000, max_queued_frames = 20000, frames_per_read = 256, idle_us = 1000000 };

struct frame {
  struct frame *next;
  int64_t due_us;
  size_t size;
  unsigned char data[];
};

static struct frame *head, *tail;
static int queued_frames;
static int tap, output;

static int64_t now_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void fail(const char *what) {
  fprintf(stderr, "%s: %s\n", what, strerror(errno));
  exit(1);
}

static int create_tap(const char *name) {
  struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI};
  strncpy(request.ifr_name, name, IFNAMSIZ - 1);
  int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (fd < 0) fail("/dev/net/tun");
  if (ioctl(fd, TUNSETIFF, &request) != 0) fail(name);
  return fd;
}

static int open_output(const char *name) {
  int fd = socket(AF_PACKET, SOCK_RAW, 0), on = 1;
  struct sockaddr_ll address = {.sll_family = AF_PACKET, .sll_ifindex = if_nametoindex(name)};
  if (fd < 0 || address.sll_ifindex == 0 || setsockopt(fd, SOL_PACKET, PACKET_QDISC_BYPASS, &on, sizeof on) != 0 ||
      bind(fd, (struct sockaddr *)&address, sizeof address) != 0)
    fail(name);
  return fd;
}

/* A frame that cannot be queued or sent is lost, as on a real link. */
static void enqueue(const unsigned char *data, size_t size, int64_t due_us) {
  struct frame *frame = queued_frames < max_queued_frames ? malloc(sizeof *frame + size) : NULL;
  if (!frame) return;
  *frame = (struct frame){.due_us = due_us, .size = size};
  memcpy(frame->data, data, size);
  if (head) tail->next = frame;
  else head = frame;
  tail = frame;
  queued_frames++;
}

static void receive(int64_t delay_us, int64_t jitter_us, int reorder_percent) {
  static unsigned char buffer[max_frame_bytes];
  for (int i = 0; i < frames_per_read; i++) {
    ssize_t size = read(tap, buffer, sizeof buffer);
    if (size < 0 && errno != EAGAIN) fail("read a frame");
    if (size <= 0) return;
    if (random() % 100 < reorder_percent) send(output, buffer, size, 0);
    else enqueue(buffer, size, now_us() + delay_us + random() % (2 * jitter_us + 1) - jitter_us);
  }
}

/* Returns the microseconds until the next frame is due. */
static int64_t send_due(int64_t time_us) {
  while (head && head->due_us <= time_us) {
    struct frame *frame = head;
    head = frame->next;
    queued_frames--;
    send(output, frame->data, frame->size, 0);
    free(frame);
  }
  return head ? head->due_us - time_us : idle_us;
}

int main(int count, char **args) {
  if (count != 6) return 2;
  tap = create_tap(args[1]);
  output = open_output(args[2]);
  int64_t delay_us = atoll(args[3]), jitter_us = atoll(args[4]);
  int reorder_percent = atoi(args[5]);
  puts("ready");
  fflush(stdout);
  struct pollfd inputs[2] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.fd = tap, .events = POLLIN}};
  while (!inputs[0].revents) {
    int64_t wait_us = send_due(now_us());
    struct timespec timeout = {wait_us / 1000000, (long)(wait_us % 1000000) * 1000};
    ppoll(inputs, 2, &timeout, NULL);
    receive(delay_us, jitter_us, reorder_percent);
  }
  send_due(INT64_MAX);
  return 0;
}
