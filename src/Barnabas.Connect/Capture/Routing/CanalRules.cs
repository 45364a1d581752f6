using System.Globalization;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Config;
using Barnabas.Protocol.Patterns;

namespace Barnabas.Connect.Capture.Routing;

/// <summary>An entry of <c>canal.mq.partitionHash</c>.</summary>
/// <param name="Pattern">The tables of the entry.</param>
/// <param name="Columns">The names of the hashed columns. It is empty for <c>$pk$</c>, and null to hash the table's name.</param>
internal sealed record HashRule(NamePattern Pattern, string[]? Columns);

/// <summary>The lists of the <c>canal.mq.*</c> settings. In each list, the first entry that matches applies. Immutable.</summary>
/// <param name="settings">The settings. The constructor throws a <see cref="ConnectException"/> for an invalid entry.</param>
internal sealed class CanalRules(CanalRouting settings)
{
    private const string TopicKey = "canal.mq.dynamicTopic";
    private const string CountKey = "canal.mq.dynamicTopicPartitionNum";
    private const string HashKey = "canal.mq.partitionHash";
    private const int MaxPartitions = 100_000;

    private readonly TopicRule[] _topics = [.. NamePattern.SplitList(settings.DynamicTopic).Select(ParseTopic)];
    private readonly CountRule[] _counts = [.. NamePattern.SplitList(settings.DynamicTopicPartitionNum).Select(ParseCount)];
    private readonly HashRule[] _hashes = [.. NamePattern.SplitList(settings.PartitionHash).Select(ParseHash)];

    /// <summary>Returns the topic that <c>canal.mq.dynamicTopic</c> selects, before any character is replaced, or null.</summary>
    public string? FindTopic(TableName table) =>
        table.Schema.Length == 0 || table.Name.Length == 0
            ? null
            : FindTopic(table.ToString(), isTable: true) ?? FindTopic(table.Schema, isTable: false);

    public int GetPartitionCount(string topic) =>
        Array.Find(_counts, rule => rule.Pattern.IsMatch(topic))?.Count ?? settings.PartitionsNum ?? 1;

    public HashRule? FindHash(TableName table) => Array.Find(_hashes, rule => rule.Pattern.IsMatch(table.ToString()));

    // A colon after a special character belongs to an expression, such as (?:a|b).
    private static TopicRule ParseTopic(string entry) =>
        entry.Split(':', 2, StringSplitOptions.TrimEntries) switch
        {
            ["", _] or [_, ""] => throw Invalid(TopicKey, entry, "PATTERN or TOPIC:PATTERN"),
            [var topic, var pattern] when !NameMatcher.IsExpression(topic) => new TopicRule(new NamePattern(TopicKey, pattern), topic),
            _ => new TopicRule(new NamePattern(TopicKey, entry), null),
        };

    private static CountRule ParseCount(string entry) =>
        SplitAtLastColon(entry) is ({ Length: > 0 } pattern, var text)
        && int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
        && count is >= 1 and <= MaxPartitions
            ? new CountRule(new NamePattern(CountKey, pattern), count)
            : throw Invalid(CountKey, entry, $"PATTERN:COUNT, with a count from 1 to {MaxPartitions}");

    private static HashRule ParseHash(string entry)
    {
        var (text, suffix) = SplitAtLastColon(entry);
        var columns = suffix?.Split('^', StringSplitOptions.TrimEntries);
        var pattern = new NamePattern(HashKey, text);

        // A literal without a dot matches no table. It is usually the rest of a column list that was written with commas.
        return (pattern.IsLiteral && !text.Contains('.')) || columns?.Contains("") == true
            ? throw Invalid(HashKey, entry, "PATTERN, PATTERN:$pk$ or PATTERN:COLUMN^COLUMN, with a pattern over DATABASE.TABLE")
            : new HashRule(pattern, "$pk$".Equals(suffix, StringComparison.OrdinalIgnoreCase) ? [] : columns);
    }

    private static (string Pattern, string? Suffix) SplitAtLastColon(string entry) =>
        entry.LastIndexOf(':') is >= 0 and var colon && !entry.AsSpan(0, colon).EndsWith("(?")
            ? (entry[..colon].Trim(), entry[(colon + 1)..].Trim())
            : (entry, null);

    private static ConnectException Invalid(string key, string entry, string form) =>
        new($"{key} has the invalid entry '{entry}'; write {form}");

    private string? FindTopic(string name, bool isTable) =>
        Array.Find(_topics, rule => rule.AppliesTo(isTable) && rule.Pattern.IsMatch(name)) is { } match
            ? match.Topic ?? name.ToLowerInvariant()
            : null;

    private sealed record TopicRule(NamePattern Pattern, string? Topic)
    {
        public bool AppliesTo(bool isTable) => Pattern.IsLiteral || Pattern.Text.Contains(@"\.", StringComparison.Ordinal) == isTable;
    }

    private sealed record CountRule(NamePattern Pattern, int Count);
}
