package main

import (
	"context"

	"github.com/cert-manager/cert-manager/pkg/api"
	"github.com/cert-manager/cert-manager/pkg/controller/cainjector"
	"github.com/spf13/pflag"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	core "k8s.io/api/core/v1"
)

func runInjector(ctx context.Context) {
	options := ctrl.Options{
		Scheme:           api.Scheme,
		LeaderElection:   true,
		LeaderElectionID: "cert-manager-cainjector-leader-election",
		Metrics:          metrics.Options{BindAddress: ":9402"},
		Client:           client.Options{Cache: &client.CacheOptions{DisableFor: []client.Object{&core.Secret{}}}},
	}
	options.LeaderElectionReleaseOnCancel = true
	pflag.StringVar(&options.LeaderElectionNamespace, "leader-election-namespace", "kube-system", "")
	pflag.Parse()

	targets := map[string]bool{}
	for _, name := range []string{
		cainjector.MutatingWebhookConfigurationName,
		cainjector.ValidatingWebhookConfigurationName,
		cainjector.APIServiceName,
		cainjector.CustomResourceDefinitionName,
	} {
		targets[name] = true
	}
	manager := must(ctrl.NewManager(ctrl.GetConfigOrDie(), options))
	setup := cainjector.SetupOptions{EnableCertificatesDataSource: true, EnabledReconcilersFor: targets}
	check(cainjector.RegisterAllInjectors(ctx, manager, setup))
	check(manager.Start(ctx))
}
