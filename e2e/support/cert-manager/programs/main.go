// The controller, the webhook and the CA injector in one binary, selected by the name it is started under.
package main

import (
	"context"
	"flag"
	"log"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
)

func main() {
	programs := map[string]func(context.Context){
		"controller": runController,
		"webhook":    runWebhook,
		"cainjector": runInjector,
	}
	run, found := programs[filepath.Base(os.Args[0])]
	if !found {
		log.Fatal("start this program as controller, webhook or cainjector")
	}
	logFlags := flag.NewFlagSet("log", flag.ExitOnError)
	klog.InitFlags(logFlags)
	pflag.CommandLine.AddGoFlag(logFlags.Lookup("v"))
	ctrl.SetLogger(klog.Background())
	run(klog.NewContext(ctrl.SetupSignalHandler(), klog.Background()))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
