using System.Net;
using Barnabas.Connect.Config;
using Barnabas.Protocol.Patterns;

namespace Barnabas.Connect.Copying.Config;

/// <summary>The validated settings of a mirror in copy mode. Immutable.</summary>
internal sealed record MirrorSettings
{
    public required string Name { get; init; }

    /// <summary>The client settings for the source, without their prefix.</summary>
    public required IReadOnlyDictionary<string, string> Source { get; init; }

    /// <summary>The client settings for the target, without their prefix.</summary>
    public required IReadOnlyDictionary<string, string> Target { get; init; }

    public required NameFilter Topics { get; init; }

    /// <summary>The groups whose offsets are translated.</summary>
    public NameFilter Groups { get; init; } = new("groups", null);

    /// <summary>The text that precedes the source's name in the name of a target topic.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>The replication factor of new target topics, or null for the target's default.</summary>
    public int? ReplicationFactor { get; init; }

    /// <summary>The minimum time between the starts of two commits. A record after a quiet period is committed immediately.</summary>
    public int CommitIntervalMs { get; init; } = 50;

    /// <summary>The address of <c>/health</c> and <c>/metrics</c>, or null.</summary>
    public IPEndPoint? HttpListen { get; init; }
}

/// <summary>Selects topics or groups by two lists of names and regular expressions, which are case-sensitive. Immutable.</summary>
/// <param name="key">The setting of the first list. Errors for the second list name <c>KEY.exclude</c>.</param>
/// <param name="included">The names to select, or null for none.</param>
/// <param name="excluded">The exceptions, or null for none.</param>
internal sealed class NameFilter(string key, string? included, string? excluded = null)
{
    private readonly NamePattern[] _included = Parse(key, included),
        _excluded = Parse($"{key}.exclude", excluded);

    /// <summary>The first list as it was written.</summary>
    public string Included { get; } = included ?? "";

    public bool IsEmpty => _included.Length == 0;

    public bool IsMatch(string name) => _included.Any(each => each.IsMatch(name)) && !_excluded.Any(each => each.IsMatch(name));

    /// <summary>Returns the entries of the first list that match none of these names.</summary>
    public IEnumerable<string> FindUnmatched(IEnumerable<string> names) =>
        _included.Where(each => !names.Any(each.IsMatch)).Select(each => each.Text);

    private static NamePattern[] Parse(string key, string? list) =>
        [.. NamePattern.SplitList(list).Select(text => new NamePattern(key, text, PatternSyntax.NameOrExpression))];
}
