using System.Collections.Immutable;

namespace Barnabas.Protocol.Patterns;

/// <summary>A zero-width assertion.</summary>
internal enum PatternAnchor
{
    Start,
    End,
    LineStart,
    LineEnd,
    WordEdge,
    NoWordEdge,
}

/// <summary>A parsed regular expression. Immutable.</summary>
internal abstract record PatternNode
{
    /// <summary>One character from a class.</summary>
    public sealed record Character(PatternClass Set) : PatternNode;

    /// <summary>A zero-width assertion.</summary>
    public sealed record Assertion(PatternAnchor Anchor) : PatternNode;

    /// <summary>A concatenation. With no parts, the empty expression.</summary>
    public sealed record Sequence(ImmutableArray<PatternNode> Parts) : PatternNode;

    /// <summary>An alternation.</summary>
    public sealed record Choice(ImmutableArray<PatternNode> Parts) : PatternNode;

    /// <summary>A repetition. A null maximum means unbounded.</summary>
    public sealed record Repeat(PatternNode Part, int Min, int? Max) : PatternNode;
}
