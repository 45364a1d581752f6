using System.Collections.Immutable;
using System.Text;

namespace Barnabas.Cluster.Groups.Consumer.Patterns;

/// <summary>
/// Parses RE2/J syntax, as far as it matters for topic names: groups do not capture, and greediness does not affect a full match. Owned by
/// one parse.
/// </summary>
internal sealed class PatternParser
{
    private const int MaxRepeat = 1_000;

    // The limits on an expression's size with repetitions expanded, and on its nesting depth.
    private const long MaxSize = 100_000;
    private const int MaxDepth = 500;

    private static readonly (string Text, PatternAnchor Anchor)[] Anchors =
    [
        (@"\A", PatternAnchor.Start), (@"\z", PatternAnchor.End), (@"\b", PatternAnchor.WordEdge), (@"\B", PatternAnchor.NoWordEdge),
    ];

    private readonly PatternReader _reader;
    private readonly HashSet<string> _names = new(StringComparer.Ordinal);
    private bool _ignoresCase;
    private bool _dotAll;
    private bool _multiline;
    private int _depth;

    private PatternParser(string expression) => _reader = new PatternReader(expression);

    private static PatternNode Nothing { get; } = new PatternNode.Sequence([]);

    /// <summary>Returns the parsed expression and its size with repetitions expanded.</summary>
    /// <exception cref="PatternException">The expression is invalid or too large.</exception>
    public static (PatternNode Expression, long Size) Parse(string expression)
    {
        var parser = new PatternParser(expression);
        var parsed = parser.Alternatives();
        return parser._reader.AtEnd ? parsed : throw new PatternException("regexp/syntax: internal error");
    }

    // Parses up to the end or a closing parenthesis, and returns the expanded size as well.
    private (PatternNode Node, long Size) Alternatives()
    {
        var size = 0L;
        var choices = ImmutableArray.CreateBuilder<PatternNode>();
        var parts = ImmutableArray.CreateBuilder<PatternNode>();
        while (!_reader.AtEnd && _reader.Peek != ')')
        {
            if (_reader.TryTake('|'))
            {
                choices.Add(new PatternNode.Sequence(parts.ToImmutable()));
                parts.Clear();
                continue;
            }

            var (part, partSize) = Piece();
            parts.Add(part);
            size = Limited(size + partSize);
        }

        choices.Add(new PatternNode.Sequence(parts.ToImmutable()));
        return (choices.Count == 1 ? choices[0] : new PatternNode.Choice(choices.ToImmutable()), size);
    }

    private (PatternNode Node, long Size) Piece()
    {
        if (_reader.Peek is '*' or '+' or '?')
        {
            throw new PatternException("missing argument to repetition operator");
        }

        if (_reader.TryTake(@"\Q"))
        {
            return Quoted();
        }

        var (atom, size) = Atom();
        return Repeated(atom, size);
    }

    // A repetition after quoted text applies only to its last character.
    private (PatternNode Node, long Size) Quoted()
    {
        var text = _reader.TakeUntil(@"\E");
        if (text.Length == 0)
        {
            return (Nothing, 0);
        }

        var parts = ImmutableArray.CreateBuilder<PatternNode>(text.Length);
        foreach (var c in text[..^1])
        {
            parts.Add(Literal(c));
        }

        var (last, size) = Repeated(Literal(text[^1]), text.Length);
        parts.Add(last);
        return (new PatternNode.Sequence(parts.ToImmutable()), size);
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

        return PatternEscapes.TryTakeClass(_reader) is { } set
            ? new PatternNode.Character(_ignoresCase ? set.IgnoreCase() : set)
            : Literal(PatternEscapes.TakeCharacter(_reader));
    }

    private (PatternNode Node, long Size) Group()
    {
        _reader.Take();
        if (++_depth > MaxDepth)
        {
            throw new PatternException("expression nests too deeply");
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
            throw new PatternException("missing closing )");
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
            var name = _reader.TakeUntilRequired('>', "invalid named capture");
            if (name.Length == 0 || !name.All(c => char.IsAsciiLetterOrDigit(c) || c == '_'))
            {
                throw new PatternException("invalid named capture");
            }

            return _names.Add(name) ? true : throw new PatternException("duplicate capture group name");
        }

        var (isOn, isEmpty) = (true, true);
        while (!_reader.AtEnd)
        {
            switch (_reader.Take())
            {
                case 'i':
                    (_ignoresCase, isEmpty) = (isOn, false);
                    break;
                case 's':
                    (_dotAll, isEmpty) = (isOn, false);
                    break;
                case 'm':
                    (_multiline, isEmpty) = (isOn, false);
                    break;
                case 'U':
                    isEmpty = false;
                    break;
                case '-' when isOn:
                    (isOn, isEmpty) = (false, true);
                    break;
                case ':' when isOn || !isEmpty:
                    return true;
                case ')' when isOn || !isEmpty:
                    return false;
                default:
                    throw new PatternException("invalid or unsupported Perl syntax");
            }
        }

        throw new PatternException("invalid or unsupported Perl syntax");
    }

    // Parses at most one repetition operator after an atom.
    private (PatternNode Node, long Size) Repeated(PatternNode node, long size)
    {
        if (_reader.TakeRepetition(MaxRepeat) is not { } repetition)
        {
            return (node, size);
        }

        _reader.TryTake('?');
        if (_reader.TakeRepetition(MaxRepeat) is not null)
        {
            throw new PatternException("invalid nested repetition operator");
        }

        var times = Math.Max(1, repetition.Max ?? repetition.Min);
        return (new PatternNode.Repeat(node, repetition.Min, repetition.Max), Limited(size * times));
    }

    private static long Limited(long size) => size <= MaxSize ? size : throw new PatternException("invalid repeat count");

    private PatternNode Literal(int rune)
    {
        if (rune >= 128)
        {
            // A lone surrogate matches no name.
            var units = Rune.IsValid(rune) ? char.ConvertFromUtf32(rune) : "\0";
            return new PatternNode.Sequence([.. units.Select(c => new PatternNode.Character(new PatternClass(0, Other: c)))]);
        }

        var set = PatternClass.Range(rune, rune);
        return new PatternNode.Character(_ignoresCase ? set.IgnoreCase() : set);
    }
}
