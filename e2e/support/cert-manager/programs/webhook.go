package main

import (
	"context"

	"github.com/cert-manager/cert-manager/internal/webhook"
	"github.com/cert-manager/cert-manager/pkg/webhook/options"
	"github.com/spf13/pflag"
	"k8s.io/klog/v2"
)

func runWebhook(ctx context.Context) {
	// The library defines all of the webhook's flags, including --v.
	flags := pflag.NewFlagSet("webhook", pflag.ExitOnError)
	config := must(options.NewWebhookConfiguration())
	options.AddConfigFlags(flags, config)
	pflag.CommandLine = flags
	pflag.Parse()
	check(must(webhook.NewCertManagerWebhookServer(klog.Background(), *config)).Run(ctx))
}
