using Barnabas.Conformance.Support;
using Barnabas.Shared;
using static Barnabas.Conformance.Kubernetes.KubernetesCluster;

namespace Barnabas.Conformance.Kubernetes;

/// <summary>Installs the chart with its other layouts and its optional parts.</summary>
[Collection(nameof(KubernetesCluster))]
public sealed class ChartOptionTests : IDisposable
{
    private readonly KubernetesCluster _cluster = new();

    public void Dispose() => _cluster.Dispose();

    [ProgramFact(Need.LongRun, Need.PackageTools, Need.Kubernetes)]
    public void Single_node_gains_and_loses_controllers()
    {
        _cluster.AddValues("replicas: 1\ncontrollers: 1\nconsole: { enabled: false }");
        _cluster.Install();
        _cluster.Run("echo kept | admin produce orders");
        _cluster.Upgrade("replicas=2");
        _cluster.Upgrade("replicas=3,controllers=3");
        Assert.Equal("0 1 2", _cluster.GetVoters());

        Assert.Contains("node 2 is a voter", _cluster.RejectUpgrade("replicas=3", "kafka-check-scale"));
        Assert.Contains("brokers.replicas cannot change", _cluster.RejectUpgrade("brokers.replicas=3", "kafka-check-scale"));
        _cluster.Upgrade(@"replicas=3,controllers=3,config.controller\.quorum\.auto\.join\.enable=false");
        _cluster.Run("for id in 2 1; do admin cluster quorum remove $id --execute; done");
        _cluster.Upgrade("replicas=3");
        Assert.Equal("0", _cluster.GetVoters());
        Assert.Equal("kept", _cluster.Run("admin consume orders --from start -n 1"));
        _cluster.AssertNoContainerFailed();
    }

    [ProgramFact(Need.LongRun, Need.PackageTools, Need.Kubernetes)]
    public void Hooks_follow_changed_Secrets_and_never_replace_them()
    {
        _cluster.AddValues("replicas: 1\ncontrollers: 1\nconsole: { enabled: false }");
        _cluster.Run("kubectl create secret generic kafka-user-shop --from-literal='password=fir$t'");
        _cluster.Install();
        Assert.Contains("=fir$t", _cluster.Run("cat shop.properties"));
        _cluster.Run("barnabas topic list --command-config shop.properties");

        SetPassword(@"second\n");
        Assert.Contains("line breaks", _cluster.RejectUpgrade("", "kafka-secrets"));
        SetPassword("second");
        _cluster.Run("kubectl delete statefulset kafka --cascade=orphan");
        _cluster.Upgrade("storage.size=30Gi");
        Assert.NotEqual(0, _cluster.TryRun("barnabas topic list --command-config shop.properties").ExitCode);
        _cluster.Run("sed -i 's/fir.t/second/' shop.properties; barnabas topic list --command-config shop.properties");

        _cluster.Run("kubectl delete secret kafka-ca");
        const string NewHost = "storage.size=30Gi,external.enabled=true,external.type=NodePort,external.host=kafka.test";
        Assert.Contains("restore that Secret", _cluster.RejectUpgrade(NewHost, "kafka-secrets"));
        _cluster.Run("kubectl label secret kafka-tls app.kubernetes.io/managed-by-");
        Assert.Contains("did not create", _cluster.RejectUpgrade(NewHost, "kafka-secrets"));
        foreach (var secret in (string[])["kafka-tls", "kafka-node"])
        {
            _cluster.Run($"kubectl delete secret {secret}");
            Assert.Contains($"{secret} is missing", _cluster.RejectUpgrade(NewHost, "kafka-secrets"));
        }

        void SetPassword(string json) =>
            _cluster.Run($$"""kubectl patch secret kafka-user-shop -p '{"stringData": {"password": "{{json}}"} }'""");
    }

    [ProgramFact(Need.LongRun, Need.PackageTools, Need.Kubernetes, Need.S3, Need.MariaDb)]
    public void Dedicated_layout_tiers_captures_and_mirrors_with_an_existing_certificate()
    {
        StartOtherServers();
        _cluster.Run(
            """
            barnabas cert node kafka.default.svc.cluster.local '*.kafka-nodes.default.svc.cluster.local'
            openssl pkey -in kafka.*.pem -out tls.key
            openssl x509 -in kafka.*.pem -out tls.crt
            kubectl create secret generic own --from-file=tls.key,tls.crt,ca.crt=authority.pem
            openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=public -addext subjectAltName=DNS:kafka.test -keyout tls.key -out tls.crt
            kubectl create secret tls public --key=tls.key --cert=tls.crt
            kubectl create secret generic kafka-tls --from-file=ca.crt=authority.pem
            """
        );

        // https://github.com/bitnami/charts/issues/4336
        _cluster.AddValues("podSecurityContext: { runAsUser: 470001, runAsGroup: 470002, fsGroup: 470003 }");
        _cluster.AddValues(Snippets.With("docs/deploy/kubernetes.md", "mirrors:").Replace("old-kafka", Gateway));
        _cluster.AddValues(
            $$"""
            replicas: 1
            controllers: 1
            brokers: { replicas: 2 }
            tls: { existingSecret: own }
            external: { enabled: true, type: NodePort, host: kafka.test, existingSecret: public }
            monitoring: { dashboard: true }
            config: { remote.log.manager.task.interval.ms: 1000, log.retention.check.interval.ms: 1000 }
            tiering: { enabled: true, bucket: events, region: us-east-1, endpoint: "http://{{Gateway}}:8333", existingSecret: bucket }
            captures:
              shop:
                user: admin
                env: [{ name: DB_PASSWORD, value: secret }]
                config:
                  source: mariadb://capture@{{Gateway}}:3306
                  source.password: ${env:DB_PASSWORD}
                  source.tls: "off"
                  tables: shop\..*
            """
        );
        _cluster.Install();
        Assert.Equal("30093", _cluster.Get("service kafka-broker-101-external", "..nodePort"));
        Assert.Contains("kafka.test:30093", _cluster.Run("admin config get broker 101 advertised.listeners"));
        _cluster.Run("openssl s_client kafka.default.svc.cluster.local:9095 </dev/null | openssl x509 | cmp - tls.crt");
        _cluster.Await("admin consume invoices --from start -n 1 | grep mirrored");
        _cluster.Await("admin consume shop.shop.items --from start -n 1 | grep captured");

        _cluster.Run(
            "admin topic create events -c remote.storage.enable=true -c local.retention.ms=1000; echo tiered | admin produce events"
        );
        _cluster.Await("! ls volumes/*/log/events-0/00000000000000000000.log");
        Assert.Equal("tiered", _cluster.Run("admin consume events --from start -n 1"));
        Assert.Contains("not drained: 101", _cluster.RejectUpgrade("brokers.replicas=1", "kafka-check-scale"));
        _cluster.Run("kubectl delete statefulset kafka-broker --cascade=orphan");
        Assert.Contains("no pod would use data-kafka-broker-100", _cluster.RejectUpgrade("brokers.replicas=0", "kafka-check-scale"));
        _cluster.Upgrade("brokers.storage.size=30Gi");
        _cluster.AssertNoContainerFailed();
    }

    [ProgramFact(Need.LongRun, Need.PackageTools, Need.Kubernetes)]
    public void Rendered_chart_starts_without_hooks_and_accepts_a_new_image()
    {
        _cluster.AddValues("replicas: 1\ncontrollers: 1\nconsole: { enabled: false }");
        foreach (var tag in (string[])["first", "second"])
        {
            _cluster.Run($"sed -i '/^  tag:/d; /^image:/a\\  tag: {tag}' values.yaml");
            _cluster.Run(Snippets.With("docs/deploy/kubernetes.md", "helm template"));
            _cluster.Run("kubectl wait --for=condition=Complete jobs --all --timeout=8m; kubectl rollout status statefulset kafka");
            Assert.EndsWith(tag, _cluster.Get("pod kafka-0", ".spec.containers[0].image"));
            Assert.Contains("orders", _cluster.Run("admin topic list"));
        }
    }

    [ProgramFact(Need.LongRun, Need.PackageTools, Need.Kubernetes)]
    public void Rollback_restores_topic_settings_despite_added_partitions()
    {
        _cluster.AddValues("replicas: 1\ncontrollers: 1\nconsole: { enabled: false }");
        _cluster.Install();
        _cluster.Run("admin topic alter orders -p 12; sed -i s/604800000/604800/ values.yaml");
        _cluster.Upgrade("users={shop,order_service}");
        Assert.Contains("order_service", _cluster.Run("admin user list"));
        Assert.Matches(@"\b604800\b", _cluster.Run("admin export --only topics"));
        _cluster.Run("helm rollback kafka --wait");
        Assert.Contains("604800000", _cluster.Run("admin export --only topics"));
    }

    [ProgramFact(Need.LongRun, Need.PackageTools, Need.Kubernetes, Need.S3)]
    public void Release_is_restored_from_its_bucket()
    {
        StartBucket();
        _cluster.AddValues(
            $$"""
            console: { enabled: false }
            stopWaitSeconds: 10
            config: { remote.log.manager.task.interval.ms: 1000, log.retention.check.interval.ms: 1000 }
            tiering: { enabled: true, bucket: events, region: us-east-1, endpoint: "http://{{Gateway}}:8333", existingSecret: bucket }
            """
        );
        _cluster.Install();
        _cluster.Run(
            "admin topic create events -c remote.storage.enable=true -c local.retention.ms=1000; echo tiered | admin produce events"
        );
        _cluster.Await("! ls volumes/*/log/events-0/00000000000000000000.log");

        _cluster.Run(Snippets.With("docs/operate/kubernetes.md", "tiering.restore=true"));
        _cluster.Run(Snippets.With("docs/operate/kubernetes.md", "/tmp/restore").Replace("--execute", "--execute --force"));
        _cluster.Run(Snippets.With("docs/operate/kubernetes.md", "values.yaml --wait\n"));
        Assert.Equal("tiered", _cluster.Run("admin consume events --from start -n 1"));
        Assert.Equal("0 1 2", _cluster.GetVoters());
        _cluster.Run("echo new | barnabas produce orders --command-config shop.properties");
    }

    // These servers run in the namespaces of the cluster, and end with it.
    private void StartBucket()
    {
        _cluster.Run(
            $"""
            mkdir s3
            AWS_ACCESS_KEY_ID=key AWS_SECRET_ACCESS_KEY=secret '{S3Server.ProgramPath}' server -dir=s3 -ip={Gateway} -s3 \
              -master.telemetry=false -master.peers=none -master.volumeSizeLimitMB=64 -volume.max=50 &>logs/s3 &
            kubectl create secret generic bucket --from-literal=access-key-id=key --from-literal=secret-access-key=secret
            """
        );
        _cluster.Await($"curl -fs -X PUT -d x http://{Gateway}:8888/buckets/events/ready");
    }

    private void StartOtherServers()
    {
        StartBucket();
        _cluster.Run(
            $"""
            mkdir database
            barnabas start --listen {Gateway}:9092 --insecure-allow-public &>logs/old-kafka &
            mariadb-install-db --no-defaults --datadir=$PWD/database --skip-test-db --force
            mariadbd --no-defaults --user=root --datadir=$PWD/database --socket=/run/database --bind-address={Gateway} --skip-name-resolve \
              --log-bin=binlog --binlog-format=ROW --binlog-row-metadata=FULL &>logs/database &
            """
        );
        _cluster.Await($"echo mirrored | barnabas produce invoices -b {Gateway}:9092");
        _cluster.Await(
            """
            mariadb --no-defaults -S /run/database -e "CREATE USER capture IDENTIFIED BY 'secret'; GRANT ALL ON *.* TO capture;
              CREATE DATABASE shop; CREATE TABLE shop.items (id INT PRIMARY KEY, name TEXT); INSERT shop.items VALUES (1, 'captured')"
            """
        );
    }
}
