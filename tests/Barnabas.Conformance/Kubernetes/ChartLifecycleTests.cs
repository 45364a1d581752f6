using System.Globalization;
using System.Text.Json.Nodes;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Kubernetes;

/// <summary>Operates one release as the manual describes, while a producer outside of Kubernetes writes with acks=all.</summary>
[Collection(nameof(KubernetesCluster))]
public sealed class ChartLifecycleTests(ITestOutputHelper output) : IDisposable
{
    private const string Ready = ".status.conditions[?(@.type==\"Ready\")].status";

    private readonly KubernetesCluster _cluster = new();

    private int Acknowledged =>
        File.Exists(_cluster.At("acknowledged"))
            ? int.Parse(File.ReadAllText(_cluster.At("acknowledged")), CultureInfo.InvariantCulture)
            : 0;

    public void Dispose() => _cluster.Dispose();

    [ProgramFact(Need.LongRun, Need.PackageTools, Need.Kubernetes, Need.ConfluentPython)]
    public void Producer_loses_nothing_and_always_has_enough_replicas()
    {
        _cluster.AddValues(Snippets.With("docs/deploy/kubernetes.md", "external-dns").Replace("example.com", "test"));
        _cluster.Install();
        _cluster.Run("sed 's/kafka.default.*/kafka-0.test:9095,kafka-1.test:9095/' shop.properties >external.properties");
        using var witness = _cluster.Start("/usr/bin/python3", Checkout.At("tests/kubernetes/witness.py"), "external.properties", "orders");
        Action[] steps =
        [
            CheckInstallation,
            UpgradeWithCachedNames,
            Upgrade,
            RollBackInvalidValues,
            EvictDuringCatchUp,
            Scale,
            LoseVolume,
            RenewCertificates,
        ];
        foreach (var step in steps)
        {
            step();
            var before = Acknowledged;
            Polling.Until(() => witness.HasExited || Acknowledged > before + 50, $"writes after {step.Method.Name}");
            Assert.False(witness.HasExited, witness.Errors);
            _cluster.AssertNoContainerFailed();
        }

        witness.CloseInput();
        Assert.Equal(0, witness.WaitForExit());
        output.WriteLine(witness.Output);
        Assert.Equal(0, (int)JsonNode.Parse(witness.Output)!["lost"]!);
        Assert.DoesNotContain("NOT_ENOUGH_REPLICAS", witness.Output);
        Assert.DoesNotContain("_MSG_TIMED_OUT", witness.Output);
        Reinstall();
    }

    private void CheckInstallation()
    {
        // https://github.com/bitnami/charts/issues/1820
        var brokers = _cluster.Run("kcat -F external.properties -L");
        Assert.All([0, 1, 2], id => Assert.Contains($"broker {id} at kafka-{id}.test:9095", brokers));
        var nodes = _cluster.Run("admin cluster info");
        Assert.All([0, 1, 2], zone => Assert.Contains($"zone-{zone}", nodes));

        // https://github.com/redpanda-data/helm-charts/issues/119
        Assert.Contains("604800000", _cluster.Run("admin topic describe orders"));
        Assert.NotEqual(0, _cluster.TryRun("barnabas topic create other --command-config shop.properties").ExitCode);
        Assert.NotEqual(0, _cluster.TryRun("barnabas topic list --command-config shop.properties -X sasl.username=admin").ExitCode);

        _cluster.Run(
            """
            echo '"string"' >order.avsc
            barnabas schema add orders-value order.avsc --registry https://kafka.default.svc.cluster.local:8081 \
              --command-config shop.properties
            """
        );
        AssertConsoleShowsSchemas();
    }

    private void AssertConsoleShowsSchemas() =>
        Assert.Contains(
            "orders-value",
            _cluster.Run(
                """
                curl -sS --cacert ca.crt -u "shop:$(sed -n 's/sasl.password=//p' shop.properties)" \
                  https://kafka-console.default.svc.cluster.local:9070/schemas
                """
            )
        );

    private void UpgradeWithCachedNames()
    {
        _cluster.Run("echo 30 >dns-delay; truncate -s 0 logs/kafka-?.log");
        _cluster.Upgrade("startDelaySeconds=35");
        _cluster.Run("for id in 0 1 2; do admin health -b kafka-$id.kafka-nodes.default.svc.cluster.local:9094; done");
        Assert.DoesNotContain("no active controller", _cluster.Run("echo 0 >dns-delay; cat logs/kafka-?.log"));
    }

    private void Upgrade()
    {
        const string Secrets = "secrets -l app.kubernetes.io/managed-by=barnabas";
        var (pods, secrets) = (GetPods(), _cluster.Get(Secrets, "..data"));
        _cluster.AddValues("config: { log.retention.bytes: 10737418240 }");
        _cluster.Upgrade();
        Assert.Empty(GetPods().Intersect(pods));
        Assert.Equal(secrets, _cluster.Get(Secrets, "..data"));
        Assert.Contains("=10737418240\n", _cluster.Run("kubectl exec kafka-0 -- cat /etc/barnabas/server.properties"));
    }

    private void RollBackInvalidValues()
    {
        var pods = GetPods();
        _cluster.Run(@"helm upgrade kafka *.tgz -f values.yaml --no-hooks --set 'config.num\.partitions=many'");
        _cluster.Await("grep kafka-2 restarts");
        _cluster.Run("helm rollback kafka --wait; sed -i /kafka-2/d restarts");
        AwaitReplacement("kafka-2", pods);
        Assert.Equal(pods[..2], GetPods()[..2]);
    }

    // https://github.com/strimzi/strimzi-kafka-operator/issues/3749
    private void EvictDuringCatchUp()
    {
        var pods = GetPods();
        _cluster.Run(
            """
            admin topic create large --config 'follower.replication.throttled.replicas=*'
            admin config set broker all follower.replication.throttled.rate=1000
            kubectl cordon -l kubernetes.io/hostname
            """
        );
        Evict("kafka-1").Succeeded();
        _cluster.Await("kubectl get pod kafka-1 | grep Pending");
        _cluster.Run("head -c 90M /dev/urandom | base64 -w 100000 | admin produce large; kubectl uncordon -l kubernetes.io/hostname");
        _cluster.Await("curl -fs http://kafka-1.kafka-nodes.default.svc.cluster.local:9080/health/ready");
        AwaitWrites();
        Assert.Contains("disruption budget", Evict("kafka-2").Errors);

        // https://github.com/redpanda-data/helm-charts/issues/584
        Assert.Equal("True False True", _cluster.Get("pods kafka-0 kafka-1 kafka-2", $".items[*]{Ready}"));

        // A rolling update deletes a pod without an eviction.
        _cluster.Run("kubectl delete pod kafka-2 --wait=false");
        AwaitWrites();
        Assert.Equal(pods[2], GetPods()[2]);
        _cluster.Run("echo last | admin produce large -X retries=0");
        _cluster.Run("admin config unset broker all follower.replication.throttled.rate");
        AwaitReplacement("kafka-2", pods);
        _cluster.Run("admin topic delete large --execute");

        void AwaitWrites()
        {
            var before = Acknowledged;
            Polling.Until(() => Acknowledged > before + 500);
        }
    }

    private void Scale()
    {
        // https://github.com/bitnami/charts/issues/31404
        var pods = GetPods();
        _cluster.Upgrade("replicas=5");
        Assert.Equal("5", _cluster.Run("cat volumes/*/log/meta.properties | grep cluster.id | uniq -c | awk '{ print $1 }'"));

        // https://github.com/strimzi/strimzi-kafka-operator/issues/6736
        Assert.Contains("not drained: 3, 4", _cluster.RejectUpgrade("replicas=3", "kafka-check-scale"));
        _cluster.Run(Snippets.With("docs/operate/kubernetes.md", "rebalance"));
        _cluster.Run("for id in 3 4; do admin config set broker $id 'cordoned.log.dirs=*'; done");
        Assert.Contains("not drained: 3, 4", _cluster.RejectUpgrade("replicas=3", "kafka-check-scale"));
        Assert.Equal("5", _cluster.Get("statefulset kafka", ".spec.replicas"));
        _cluster.Run(Snippets.With("docs/operate/kubernetes.md", "--drain"));
        _cluster.Upgrade("replicas=3");
        _cluster.Run(Snippets.With("docs/operate/kubernetes.md", "data-kafka-4"));
        Assert.Equal(pods, GetPods());
        _cluster.Run("admin doctor");
    }

    private void LoseVolume()
    {
        var (pods, volume) = (GetPods(), _cluster.Get("pvc data-kafka-1", ".spec.volumeName"));
        _cluster.Run(Snippets.With("docs/operate/kubernetes.md", "data-kafka-1"));
        AwaitReplacement("kafka-1", pods);
        Assert.NotEqual(volume, _cluster.Get("pvc data-kafka-1", ".spec.volumeName"));
        Assert.Equal("0 1 2", _cluster.GetVoters());

        // The quorum and the ISRs now depend on the replaced node.
        _cluster.Run("kubectl delete pod kafka-0");
        AwaitReplacement("kafka-0", pods);
    }

    // https://github.com/redpanda-data/console/issues/1706
    private void RenewCertificates()
    {
        var pods = GetPods();
        _cluster.Run(
            """
            field() { kubectl get secret $1 -o jsonpath="{.data.tls\\.$2}" | base64 -d; }
            field kafka-ca key >ca.key
            for name in kafka-tls kafka-console-tls; do
              field $name key >own.key
              field $name crt | openssl x509 -x509toreq -key own.key -copy_extensions copy |
                openssl x509 -req -copy_extensions copy -CA ca.crt -CAkey ca.key -days 100 >expiring.crt
              kubectl patch secret $name -p "{\"data\": {\"tls.crt\": \"$(base64 -w0 expiring.crt)\"}}"
            done
            kubectl create job --from=cronjob/kafka-renew renewal
            kubectl wait --for=condition=Complete job/renewal --timeout=5m
            for name in kafka-tls kafka-console-tls; do
              field $name crt >$name.crt
              openssl x509 -in $name.crt -checkend $((360 * 86400))
            done
            """
        );
        AwaitCertificate("kafka-console", 9070, "kafka-console-tls");
        foreach (var port in (int[])[9092, 9093, 9094, 9095, 8081])
        {
            Array.ForEach([0, 1, 2], id => AwaitCertificate($"kafka-{id}.kafka-nodes", port, "kafka-tls"));
        }

        Assert.Equal(pods, GetPods());
        AssertConsoleShowsSchemas();

        void AwaitCertificate(string host, int port, string secret) =>
            _cluster.Await($"openssl s_client {host}.default.svc.cluster.local:{port} </dev/null | openssl x509 | cmp - {secret}.crt");
    }

    private void Reinstall()
    {
        const string Read = "kcat -F external.properties -C -t orders -e -q | sort | cksum";
        var records = _cluster.Run(Read);
        _cluster.Run("helm uninstall kafka");
        _cluster.Await("[[ -z $(kubectl get pods -l barnabas/node-of) ]]");
        Assert.NotEqual(0, _cluster.TryRun("helm install kafka *.tgz -f values.yaml --set replicas=1,controllers=1").ExitCode);
        _cluster.Run("grep 'no pod would use data-kafka-1, data-kafka-2' logs/kafka-check-scale-*; helm uninstall kafka");
        _cluster.Install();
        Assert.Equal(records, _cluster.Run(Read));
    }

    private string[] GetPods() => _cluster.Get("pods -l barnabas/node-of", ".items[*].metadata.uid").Split(' ');

    private void AwaitReplacement(string pod, string[] previous) =>
        _cluster.Await(
            $"kubectl get pod {pod} -o jsonpath='{{.metadata.uid}} {{{Ready}}}' | grep -Ev '{string.Join('|', previous)}' | grep True"
        );

    private CommandResult Evict(string pod) =>
        _cluster.TryRun(
            $$"""
            echo '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "{{pod}}"} }' |
              kubectl create --raw /api/v1/namespaces/default/pods/{{pod}}/eviction -f -
            """
        );
}
