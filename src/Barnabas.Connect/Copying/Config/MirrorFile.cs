using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Connect.Config;
using Barnabas.Protocol.Patterns;

namespace Barnabas.Connect.Copying.Config;

/// <summary>Loads the properties file of <c>barnabas mirror run</c>. Stateless.</summary>
internal static class MirrorFile
{
    public const string SourcePrefix = "source.",
        TargetPrefix = "target.";

    /// <summary>Every key, except the other client settings.</summary>
    public static IReadOnlyList<string> Keys { get; } =
    [
        "name",
        "source.bootstrap.servers",
        "target.bootstrap.servers",
        "topics",
        "topics.exclude",
        "groups",
        "groups.exclude",
        "prefix",
        "replication.factor",
        "commit.interval.ms",
        "http.listen",
    ];

    /// <summary>Loads and validates a file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="environment">Returns an environment variable, or null. The default is the environment of the process.</param>
    /// <exception cref="ConnectException">The file is unreadable or invalid. The message names the line, and never a password.</exception>
    public static MirrorSettings Load(string path, Func<string, string?>? environment = null)
    {
        var entries = SettingValues.ReadFile(path);
        foreach (var entry in entries.Where(entry => !IsKnown(entry.Key)))
        {
            throw new ConnectException($"{path}, line {entry.Line}: {DescribeUnknown(entry)}");
        }

        var values = new SettingValues(path, entries.ToDictionary(entry => entry.Key), environment ?? Environment.GetEnvironmentVariable);
        var settings = new MirrorSettings
        {
            Name = values.RequireName("dr"),
            Source = ReadCluster(values, SourcePrefix),
            Target = ReadCluster(values, TargetPrefix),
            Topics = ReadFilter(values, "topics", values.Require("topics", "orders,pay.*")),
            Groups = ReadFilter(values, "groups", values.Find("groups")),
            Prefix = ReadPrefix(values),
            ReplicationFactor = (int?)values.FindNumber("replication.factor", 1, short.MaxValue),
            HttpListen = values.FindEndPoint("http.listen"),
        };
        return settings with { CommitIntervalMs = (int?)values.FindNumber("commit.interval.ms", 1, 10_000) ?? settings.CommitIntervalMs };
    }

    private static bool IsKnown(string key) =>
        Keys.Contains(key)
        || key.StartsWith(SourcePrefix, StringComparison.Ordinal)
        || key.StartsWith(TargetPrefix, StringComparison.Ordinal);

    private static string DescribeUnknown(PropertyEntry entry) =>
        entry.Key switch
        {
            var key when NearestName.Find(key, Keys) is { } nearest => $"the setting {key} is unknown; did you mean {nearest}?",

            // A line without a value may be the rest of a password that an editor has wrapped.
            _ when entry.Value.Length == 0 => "the line is not a known setting; write KEY=VALUE",
            "clusters" => "this is a file for MirrorMaker 2; write one file for each direction, with the keys name, "
                + "source.bootstrap.servers, target.bootstrap.servers and topics",
            var key when new ProducerOptions().IsKnownKey(key) || new ConsumerOptions().IsKnownKey(key) =>
                $"the setting {key} is unknown; did you mean {SourcePrefix}{key} or {TargetPrefix}{key}?",
            var key => $"the setting {key} is unknown; remove it",
        };

    private static Dictionary<string, string> ReadCluster(SettingValues values, string prefix)
    {
        values.Require($"{prefix}bootstrap.servers", "HOST:9092");
        return KafkaSettings.Read(ConnectorKind.Mirror, prefix, values);
    }

    private static NameFilter ReadFilter(SettingValues values, string key, string? included)
    {
        var filter = new NameFilter(key, included, values.Find($"{key}.exclude"));
        if (included is not null && filter.IsEmpty)
        {
            throw values.Invalid(key, "the list is empty");
        }

        // Such a name matches nothing. An exclusion would silently copy what it is meant to hide.
        foreach (var list in new[] { key, $"{key}.exclude" })
        {
            if (NamePattern.SplitList(values.Find(list)).FirstOrDefault(key == "topics" ? CannotMatchTopic : IsQuotedOrComment) is { } name)
            {
                throw values.Invalid(list, $"{name} cannot match a {key[..^1]}; separate names with commas, without quotes or comments");
            }
        }

        return filter;
    }

    private static string ReadPrefix(SettingValues values) =>
        values.Find("prefix") switch
        {
            null => "",
            [not '_', ..] prefix when IsTopicName(prefix) => prefix,
            _ => throw values.Invalid("prefix", "write ASCII letters, digits, '.', '_' and '-', and do not start with '_'"),
        };

    private static bool CannotMatchTopic(string text) =>
        text.AsSpan().ContainsAny(" \t\"'#") || (!NameMatcher.IsExpression(text) && !IsTopicName(text));

    // A group ID can contain any character, so only the usual mistakes are rejected.
    private static bool IsQuotedOrComment(string text) =>
        text[0] is '"' or '\'' or '#' || text.Contains(" #", StringComparison.Ordinal) || text.Contains("\t#", StringComparison.Ordinal);

    private static bool IsTopicName(string text) => text.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-');
}
