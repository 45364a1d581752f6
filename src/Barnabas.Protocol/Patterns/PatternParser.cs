using System.Collections.Immutable;
using System.Text;

namespace Barnabas.Protocol.Patterns;

/// <summary>
/// Parses RE2/J syntax, as far as it matters for topic names: groups do not capture, and greediness does not affect a full match. Owned by
/// one parse.
/// </summary>
internal sealed class PatternParser
{
    // The limits on an expression's size with repetitions expanded, and on its nesting depth.
    private const long MaxSize = 100_000;
    private const int MaxDepth = 500;

    private static readonly (string Text, PatternAnchor Anchor)[] Anchors =
    [
        (@"\A", PatternAnchor.Start),
        (@"\z", PatternAnchor.End),
        (@"\b", PatternAnchor.WordEdge),
        (@"\B", PatternAnchor.NoWordEdge),
    ];

    private readonly PatternReader _reader;
    private readonly HashSet<string> _names = new(StringComparer.Ordinal);
    private bool _ignoresCase;
    private bool _dotAll;
    private bool _multiline;
    private int _depth,
        _stackedRepetitions;

    private PatternParser(string expression) => _reader = new PatternReader(expression);

    private static PatternNode Nothing { get; } = new PatternNode.Sequence([]);

    /// <summary>Returns the parsed expression and its size with repetitions expanded.</summary>
    /// <exception cref="PatternException">The expression is invalid or too large.</exception>
    public static (PatternNode Expression, long Size) Parse(string expression)
    {
        var parser = new PatternParser(expression);
        var parsed = parser.Alternatives();
        return parser._reader.AtEnd ? parsed : throw new PatternException(PatternErrors.UnopenedGroup);
    }

    // Parses up to the end or a closing parenthesis, and returns the expanded size as well.
    private (PatternNode Node, long Size) Alternatives()
    {
        var size = 0L;
        var choices = ImmutableArray.CreateBuilder<PatternNode>();
        var parts = ImmutableArray.CreateBuilder<PatternNode>();
        var lastSize = 0L;
        while (!_reader.AtEnd && _reader.Peek != ')')
        {
            if (_reader.TryTake('|'))
            {
                choices.Add(new PatternNode.Sequence(parts.ToImmutable()));
                parts.Clear();
                size = Limited(size + 1);
            }
            else if (PatternRepetition.TryTake(_reader) is { } repetition)
            {
                // An operator applies to the last part, even if flags or an empty quotation lie between them.
                EndOperator(parts.Count > 0);
                CountStackedRepetition(parts[^1]);
                parts[^1] = new PatternNode.Repeat(parts[^1], repetition.Min, repetition.Max);

                // An exact count adds no branch, and any other operator adds at least one.
                var branches = repetition.Max == repetition.Min ? 0 : 1;
                var repeatedSize = Limited((lastSize * Math.Max(1, repetition.Max ?? repetition.Min)) + branches);
                size = Limited(size - lastSize + repeatedSize);
                lastSize = repeatedSize;
            }
            else
            {
                foreach (var (node, nodeSize) in Parts())
                {
                    parts.Add(node);
                    size = Limited(size + nodeSize);
                    lastSize = nodeSize;
                }
            }
        }

        choices.Add(new PatternNode.Sequence(parts.ToImmutable()));
        return (choices.Count == 1 ? choices[0] : new PatternNode.Choice(choices.ToImmutable()), size);
    }

    // Parses an atom, the characters of a quotation, or flags, which add no part.
    private List<(PatternNode Node, long Size)> Parts()
    {
        if (_reader.TryTake(@"\Q"))
        {
            return [.. _reader.TakeUntil(@"\E").EnumerateRunes().Select(rune => (Literal(rune.Value), 1L))];
        }

        if (_reader.TryTake('{'))
        {
            // RE2/J treats a brace that starts no count as a literal, but allows no operator after it.
            return PatternRepetition.TryTake(_reader) is null ? [(Literal('{'), 1)] : throw NestedRepetition();
        }

        var atom = Atom();
        return atom.Size == 0 ? [] : [atom];
    }

    private (PatternNode Node, long Size) Atom()
    {
        switch (_reader.Peek)
        {
            case '(':
                return Group();
            case '[':
                return (new PatternNode.Character(new PatternSet(_reader, _ignoresCase).Read()), 1);
            case '.':
                _reader.Take();
                return (new PatternNode.Character(_dotAll ? PatternClass.All : ~PatternClass.Range('\n', '\n')), 1);
            case '^':
                _reader.Take();
                return (new PatternNode.Assertion(_multiline ? PatternAnchor.LineStart : PatternAnchor.Start), 1);
            case '$':
                _reader.Take();
                return (new PatternNode.Assertion(_multiline ? PatternAnchor.LineEnd : PatternAnchor.End), 1);
            case '\\':
                return (Escape(), 1);
            default:
                return (Literal(_reader.TakeRune()), 1);
        }
    }

    private PatternNode Escape()
    {
        foreach (var (text, anchor) in Anchors)
        {
            if (_reader.TryTake(text))
            {
                return new PatternNode.Assertion(anchor);
            }
        }

        return PatternEscapes.TryTakeClass(_reader, _ignoresCase) is { } set
            ? new PatternNode.Character(set)
            : Literal(PatternEscapes.TakeCodePoint(_reader));
    }

    private (PatternNode Node, long Size) Group()
    {
        _reader.Take();
        if (++_depth > MaxDepth)
        {
            throw new PatternException(PatternErrors.TooDeep);
        }

        var flags = (_ignoresCase, _dotAll, _multiline);
        if (_reader.TryTake('?') && !OpensGroup())
        {
            // Flags without a group apply to the rest of the enclosing group.
            _depth--;
            return (Nothing, 0);
        }

        var (node, size) = Alternatives();
        if (!_reader.TryTake(')'))
        {
            throw new PatternException(PatternErrors.UnclosedGroup);
        }

        _depth--;
        (_ignoresCase, _dotAll, _multiline) = flags;
        return (node, size + 1);
    }

    // Parses what follows "(?": a group name, or flags. Returns false for flags that do not open a group.
    private bool OpensGroup()
    {
        if (_reader.TryTake("P<") || _reader.TryTake('<'))
        {
            var name = _reader.TakeUntilRequired('>', PatternErrors.GroupName);
            if (name.Length == 0 || !name.All(c => char.IsAsciiLetterOrDigit(c) || c == '_'))
            {
                throw new PatternException(PatternErrors.GroupName);
            }

            return _names.Add(name) ? true : throw new PatternException(PatternErrors.ReusedGroupName);
        }

        var isOn = true;
        var isEmpty = true;
        while (!_reader.AtEnd)
        {
            switch (_reader.Take())
            {
                case 'i':
                    _ignoresCase = isOn;
                    isEmpty = false;
                    break;
                case 's':
                    _dotAll = isOn;
                    isEmpty = false;
                    break;
                case 'm':
                    _multiline = isOn;
                    isEmpty = false;
                    break;
                case 'U':
                    isEmpty = false;
                    break;
                case '-' when isOn:
                    isOn = false;
                    isEmpty = true;
                    break;
                case ':' when isOn || !isEmpty:
                    return true;
                case ')' when isOn || !isEmpty:
                    return false;
                default:
                    throw new PatternException(PatternErrors.GroupOptions);
            }
        }

        throw new PatternException(PatternErrors.GroupOptions);
    }

    // Completes a repetition operator, whose only permitted suffix is the question mark that makes it lazy.
    private void EndOperator(bool hasArgument)
    {
        if (!hasArgument)
        {
            throw new PatternException(PatternErrors.NothingToRepeat);
        }

        _reader.TryTake('?');
        if (PatternRepetition.TryTake(_reader) is not null)
        {
            throw NestedRepetition();
        }
    }

    // Operators that only flags separate nest without parentheses, and deepen the compiler's recursion like groups.
    private void CountStackedRepetition(PatternNode argument)
    {
        if (argument is PatternNode.Repeat && ++_stackedRepetitions > MaxDepth)
        {
            throw new PatternException(PatternErrors.TooDeep);
        }
    }

    private static PatternException NestedRepetition() => new(PatternErrors.AdjacentRepetitions);

    private static long Limited(long size) => size <= MaxSize ? size : throw new PatternException(PatternErrors.TooLarge);

    private PatternNode Literal(int rune)
    {
        if (rune >= 128 && !(_ignoresCase && PatternClass.Range(rune, rune, ignoresCase: true).Bits != 0))
        {
            // A lone surrogate matches no name.
            var units = Rune.IsValid(rune) ? char.ConvertFromUtf32(rune) : "\0";
            return new PatternNode.Sequence([.. units.Select(c => new PatternNode.Character(new PatternClass(0, Other: c)))]);
        }

        return new PatternNode.Character(PatternClass.Range(rune, rune, _ignoresCase));
    }
}
