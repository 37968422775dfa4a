package main

import (
	"context"

	"github.com/cert-manager/cert-manager/pkg/api"
	"github.com/cert-manager/cert-manager/pkg/controller/cainjector"
	"github.com/cert-manager/cert-manager/pkg/util"
	"github.com/spf13/pflag"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	core "k8s.io/api/core/v1"
	extensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	builtin "k8s.io/client-go/kubernetes/scheme"
	aggregator "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
)

func runInjector(ctx context.Context) {
	check(builtin.AddToScheme(api.Scheme))
	check(extensions.AddToScheme(api.Scheme))
	check(aggregator.AddToScheme(api.Scheme))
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
	// The library derives its field manager from the user agent.
	config := util.RestConfigWithUserAgent(ctrl.GetConfigOrDie(), "cainjector")
	manager := must(ctrl.NewManager(config, options))
	setup := cainjector.SetupOptions{EnableCertificatesDataSource: true, EnabledReconcilersFor: targets}
	check(cainjector.RegisterAllInjectors(ctx, manager, setup))
	check(manager.Start(ctx))
}
