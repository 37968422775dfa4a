package main

import (
	"context"
	"log"
	"net"
	"os"
	"slices"

	config "github.com/cert-manager/cert-manager/internal/apis/config/controller"
	"github.com/cert-manager/cert-manager/internal/apis/config/controller/scheme"
	defaults "github.com/cert-manager/cert-manager/internal/apis/config/controller/v1alpha1"
	"github.com/cert-manager/cert-manager/pkg/apis/config/controller/v1alpha1"
	"github.com/cert-manager/cert-manager/pkg/controller"
	gateways "github.com/cert-manager/cert-manager/pkg/controller/certificate-shim/gateways"
	"github.com/cert-manager/cert-manager/pkg/healthz"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	_ "github.com/cert-manager/cert-manager/pkg/issuer/acme"
	_ "github.com/cert-manager/cert-manager/pkg/issuer/ca"
	_ "github.com/cert-manager/cert-manager/pkg/issuer/selfsigned"
)

func runController(ctx context.Context) {
	c := defaultConfiguration()
	election := &c.LeaderElectionConfig
	pflag.StringVar(&election.Namespace, "leader-election-namespace", election.Namespace, "")
	pflag.StringVar(&c.ClusterResourceNamespace, "cluster-resource-namespace", c.ClusterResourceNamespace, "")
	pflag.StringVar(&c.ACMEHTTP01Config.SolverImage, "acme-http01-solver-image", "", "")
	pflag.IntVar(&c.MaxConcurrentChallenges, "max-concurrent-challenges", c.MaxConcurrentChallenges, "")
	pflag.BoolVar(&c.GatewayAPIConfig.Enabled, "enable-gateway-api", false, "")
	pflag.Parse()

	factory := must(controller.NewContextFactory(ctx, contextOptions(c)))
	shared := must(factory.Build())
	health := healthz.NewServer(election.HealthzTimeout)
	go func() { check(health.Start(ctx, must(net.Listen("tcp", c.HealthzListenAddress)))) }()

	identity := resourcelock.ResourceLockConfig{Identity: must(os.Hostname())}
	lock := must(resourcelock.New(resourcelock.LeasesResourceLock, election.Namespace, "cert-manager-controller",
		shared.Client.CoreV1(), shared.Client.CoordinationV1(), identity))
	leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
		Lock:            lock,
		ReleaseOnCancel: true,
		LeaseDuration:   election.LeaseDuration,
		RenewDeadline:   election.RenewDeadline,
		RetryPeriod:     election.RetryPeriod,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(leading context.Context) { startControllers(leading, c, factory, shared) },
			OnStoppedLeading: func() { log.Print("no longer the leader") },
		},
	})
}

func startControllers(
	ctx context.Context,
	c *config.ControllerConfiguration,
	factory *controller.ContextFactory,
	shared *controller.Context,
) {
	names := slices.Clone(defaults.DefaultEnabledControllers)
	if c.GatewayAPIConfig.Enabled {
		names = append(names, gateways.ControllerName)
	}
	for _, name := range names {
		loop := must(controller.Known()[name](factory))
		go func() { check(loop.Run(c.NumberOfConcurrentWorkers, ctx)) }()
	}
	shared.SharedInformerFactory.Start(ctx.Done())
	shared.KubeSharedInformerFactory.Start(ctx.Done())
	shared.HTTP01ResourceMetadataInformersFactory.Start(ctx.Done())
	if c.GatewayAPIConfig.Enabled {
		shared.GWShared.Start(ctx.Done())
	}
}

func defaultConfiguration() *config.ControllerConfiguration {
	types, _, err := scheme.NewSchemeAndCodecs()
	check(err)
	var external v1alpha1.ControllerConfiguration
	var internal config.ControllerConfiguration
	types.Default(&external)
	check(types.Convert(&external, &internal, nil))
	return &internal
}

func contextOptions(c *config.ControllerConfiguration) (o controller.ContextOptions) {
	o.KubernetesAPIQPS, o.KubernetesAPIBurst = c.KubernetesAPIQPS, c.KubernetesAPIBurst
	o.ClusterResourceNamespace = c.ClusterResourceNamespace
	o.MaxConcurrentChallenges = c.MaxConcurrentChallenges
	o.EnableGatewayAPI = c.GatewayAPIConfig.Enabled
	o.CopiedAnnotationPrefixes = c.CopiedAnnotationPrefixes
	o.CertificateRequestMinimumBackoffDuration = c.CertificateRequestMinimumBackoffDuration
	o.CertificateRequestMaximumBackoffDuration = c.CertificateRequestMaximumBackoffDuration
	o.DNS01CheckRetryPeriod = c.ACMEDNS01Config.CheckRetryPeriod

	shim := c.IngressShimConfig
	o.DefaultIssuerName, o.DefaultIssuerKind = shim.DefaultIssuerName, shim.DefaultIssuerKind
	o.DefaultIssuerGroup = shim.DefaultIssuerGroup
	o.DefaultAutoCertificateAnnotations = shim.DefaultAutoCertificateAnnotations

	solver := c.ACMEHTTP01Config
	o.HTTP01SolverImage, o.ACMEHTTP01SolverRunAsNonRoot = solver.SolverImage, solver.SolverRunAsNonRoot
	o.HTTP01SolverResourceRequestCPU = resource.MustParse(solver.SolverResourceRequestCPU)
	o.HTTP01SolverResourceRequestMemory = resource.MustParse(solver.SolverResourceRequestMemory)
	o.HTTP01SolverResourceLimitsCPU = resource.MustParse(solver.SolverResourceLimitsCPU)
	o.HTTP01SolverResourceLimitsMemory = resource.MustParse(solver.SolverResourceLimitsMemory)
	return o
}
