using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>Follows the pages about mirrors and disaster recovery with two brokers, and compares the output with what they show.</summary>
[Trait("Category", "Slow")]
public sealed partial class MirrorPageTests : IDisposable
{
    private const string StartSource = "barnabas start --listen 9092 --data primary",
        StartTarget = "barnabas start --listen 9192 --data standby";

    private readonly PageRunner _runner = new();

    public MirrorPageTests() =>
        (_runner.Variables["PRIMARY"], _runner.Variables["STANDBY"]) = (_runner.Brokers, _runner.Adapt("127.0.0.1:9192"));

    public void Dispose() => _runner.Dispose();

    [ProgramFact]
    public void Mirror_commands_print_what_the_page_shows()
    {
        PageRunner.WaitUntilReady(_runner.Launch(StartSource), _runner.Launch(StartTarget));
        _runner.Run("barnabas topic create orders payments -p 1; seq 3 | barnabas produce payments");
        foreach (var (command, output) in Snippets.In("docs/operate/mirror.md", "console").SelectMany(Transcript.Parse))
        {
            if (command.Contains("status", StringComparison.Ordinal))
            {
                WaitForStatus("--partitions", "\"topic\":\"payments\",\"partition\":0,\"state\":\"mirroring\",\"end\":3");
            }

            AssertPrints(command, output);
        }
    }

    [ProgramFact]
    public void Mirror_connects_with_the_page_s_settings_and_permissions()
    {
        var (authority, port) = (new TestCertificateAuthority(), Ports.Take());
        _runner.Write("authority.pem", authority.Pem);
        File.WriteAllText(_runner.At("node.pem"), authority.IssueKeystore());
        _runner.Write("source.properties", Snippets.With("docs/operate/mirror.md", "sasl.username"));
        using var source = BrokerProcess.Start(
            BrokerKind.Barnabas,
            new Dictionary<string, string>
            {
                ["listeners"] = $"SECURE://127.0.0.1:{port}",
                ["sasl.enabled.mechanisms"] = "SCRAM-SHA-512",
                ["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL",
                ["ssl.keystore.type"] = "PEM",
                ["ssl.keystore.location"] = _runner.At("node.pem"),
                ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                ["super.users"] = "User:ANONYMOUS",
            }
        );
        _runner.Brokers = source.Bootstrap;
        _runner.Start(StartTarget);
        _runner.Run($"echo … | barnabas user add mirror\n{Snippets.With("docs/operate/mirror.md", "acl add mirror")}");
        _runner.Run("barnabas topic create orders -p 1; seq 3 | barnabas produce orders");

        _runner.Run($"barnabas mirror create dr --from 127.0.0.1:{port} --from-config source.properties --topics orders -b $STANDBY");
        Assert.Equal("1\n2\n3\n", _runner.Run("barnabas consume orders --from start -n 3 -b $STANDBY"));
        Assert.DoesNotContain(PageRunner.Password, _runner.Run("barnabas config get broker all --all -b $STANDBY"));
    }

    [ProgramFact]
    public void Runbook_moves_a_group_to_the_standby_and_back_and_loses_no_record()
    {
        const string Consume = "barnabas consume orders -g billing -X auto.offset.reset=earliest";
        var primary = _runner.Launch(StartSource);
        PageRunner.WaitUntilReady(primary, _runner.Launch(StartTarget));
        _runner.Run("barnabas topic create orders -p 1; seq 3 | barnabas produce orders");
        Assert.Equal("1\n2\n", _runner.Run($"{Consume} -n 2"));
        Follow(Snippets.Under("docs/operate/disaster-recovery.md", "Prepare the standby"));
        _runner.Run("barnabas config set broker all barnabas.mirror.dr.sync.interval.ms=100 -b $STANDBY");
        Polling.Until(() =>
            _runner.TryRun("barnabas group lag billing -o jsonl -b $STANDBY").Text.Contains("\"lag\":1", StringComparison.Ordinal)
        );

        // The last two records never reach the standby.
        _runner.Run("barnabas mirror pause dr -b $STANDBY; seq 4 5 | barnabas produce orders");
        primary.Signal(ChildProcess.SigKill);
        primary.WaitForExit();
        _runner.Run("barnabas mirror resume dr -b $STANDBY");
        Follow(Snippets.Under("docs/operate/disaster-recovery.md", "Fail over after an outage"));
        Assert.Equal("3\n6\n", _runner.Run($"echo 6 | barnabas produce orders -b $STANDBY; {Consume} -n 2 -b $STANDBY"));

        _runner.Start(StartSource);
        Follow(Snippets.Under("docs/operate/disaster-recovery.md", "Fail back"));
        Assert.Equal("4\n", _runner.Run($"{Consume} -n 1 -b $STANDBY"));
        Follow(Snippets.Under("docs/operate/disaster-recovery.md", "Switch clusters without loss"));
        Assert.Equal("5\n7\n", _runner.Run($"echo 7 | barnabas produce orders; {Consume} -n 2"));

        Follow(Snippets.Under("docs/operate/disaster-recovery.md", "Restore the standby"));
        Assert.Equal("1\n2\n3\n6\n4\n5\n7\n", _runner.Run("barnabas consume orders --from start -n 7 -b $STANDBY"));

        _runner.Run("barnabas mirror promote dr --force --execute -b $STANDBY");
        Follow(Snippets.Under("docs/operate/disaster-recovery.md", "Undo a promotion"));
        _runner.Run("barnabas mirror promote dr --force --execute -b $STANDBY");
        Follow(Snippets.Under("docs/operate/disaster-recovery.md", "End a migration"));
    }

    // The width of a column depends on the length of a port or a duration.
    private static string Normalize(string output) => Spaces().Replace(Varying().Replace(output.TrimEnd(), "*"), " ");

    [GeneratedRegex(@"(?<=^Cluster )\S+|\d+\.\d s", RegexOptions.Multiline)]
    private static partial Regex Varying();

    [GeneratedRegex(" +")]
    private static partial Regex Spaces();

    private void Follow(string[] blocks)
    {
        foreach (var (command, output) in blocks.SelectMany(Transcript.Parse))
        {
            AssertPrints(command, output);
        }
    }

    private void AssertPrints(string command, string output) =>
        Assert.Equal(Normalize(_runner.Adapt(output)), Normalize(_runner.Run($"{{ {command}; }} 2>&1 | sed '/^Waiting: /d; /^Note: /d'")));

    private void WaitForStatus(string options, string text) =>
        Polling.Until(() =>
            _runner.Run($"barnabas mirror status dr {options} -o jsonl -b $STANDBY").Contains(text, StringComparison.Ordinal)
        );
}
