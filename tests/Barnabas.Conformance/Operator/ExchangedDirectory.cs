using System.Globalization;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Operator;

/// <summary>A data directory and the broker that currently uses it. Owned by the test.</summary>
internal sealed class ExchangedDirectory(string path, int controllerPort) : IDisposable
{
    private BrokerProcess? _broker;

    public string Path => path;

    /// <summary>The implementation that uses the directory, or used it last.</summary>
    public BrokerKind Kind { get; private set; }

    public int Port => _broker!.Port;

    /// <summary>The first warnings and errors that the broker logged.</summary>
    public string Warnings =>
        string.Join(
            '\n',
            $"{_broker?.Process.Output}\n{_broker?.Process.Errors}"
                .Split('\n')
                .Where(line => line.Contains(" WARN ", StringComparison.Ordinal) || line.Contains(" ERROR ", StringComparison.Ordinal))
                .Take(20)
        );

    public void Start(BrokerKind kind, IReadOnlyDictionary<string, string> settings)
    {
        Kind = kind;
        _broker?.Dispose();
        _broker = BrokerProcess.Start(kind, settings, path, controllerPort);
    }

    /// <summary>Captures everything that the broker serves.</summary>
    public List<string> Capture() => BrokerDump.Capture(Port);

    /// <summary>Stops the broker with SIGTERM or SIGKILL.</summary>
    public void Stop(bool isKilled)
    {
        if (isKilled)
        {
            _broker!.KillForExchange();
        }
        else
        {
            _broker!.Terminate();
        }
    }

    public void Dispose() => _broker?.Dispose();

    /// <summary>Returns every file that dump-log can read, grouped by the option that decodes its records.</summary>
    public IEnumerable<IGrouping<string, string>> DumpedFiles() =>
        Directory.EnumerateFiles(path, "*", SearchOption.AllDirectories).Where(IsDumped).Order(StringComparer.Ordinal).GroupBy(Decoder);

    private static bool IsDumped(string file) =>
        System.IO.Path.GetExtension(file) is ".log" or ".index" or ".timeindex" or ".snapshot" or ".txnindex" or ".checkpoint"
        && new FileInfo(file).Length > 0;

    private static string Decoder(string file)
    {
        var folder = System.IO.Path.GetFileName(System.IO.Path.GetDirectoryName(file)!);
        return (folder, System.IO.Path.GetExtension(file)) switch
        {
            ("__cluster_metadata-0", ".log") or (_, ".checkpoint") => "--cluster-metadata-decoder",
            (var name, ".log") when name.StartsWith("__consumer_offsets-", StringComparison.Ordinal) => "--offsets-decoder",
            (var name, ".log") when name.StartsWith("__transaction_state-", StringComparison.Ordinal) => "--transaction-log-decoder",
            _ => "",
        };
    }

    /// <summary>Parses a number from a captured line, such as 5 from "start=5".</summary>
    public static long Number(string line, string name) =>
        long.Parse(
            line.Split(' ').First(part => part.StartsWith(name + "=", StringComparison.Ordinal))[(name.Length + 1)..],
            CultureInfo.InvariantCulture
        );
}
