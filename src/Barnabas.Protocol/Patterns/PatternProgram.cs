namespace Barnabas.Protocol.Patterns;

/// <summary>
/// A regular expression compiled to an NFA, whose paths are all simulated in parallel. Matching costs at most the name's length times the
/// number of steps. Owned by one matching run.
/// </summary>
internal sealed class PatternProgram
{
    private const int Split = -1,
        Anchor = -2,
        Accept = -3;

    // Each step has a character class index or a step kind, and one or two successors.
    private readonly List<(int Kind, int Next, int Other)> _steps = [];
    private readonly List<PatternClass> _sets = [];
    private readonly Stack<int> _pending = new();
    private readonly int[] _seen;
    private List<int> _current = [],
        _next = [];
    private int _round;

    /// <summary>Compiles an expression.</summary>
    public PatternProgram(PatternNode expression)
    {
        var accept = Add(Accept, 0, 0);
        Start = Write(expression, accept);
        _seen = new int[_steps.Count];
    }

    /// <summary>The number of steps.</summary>
    public int Size => _steps.Count;

    private int Start { get; }

    /// <summary>Whether the entire name matches.</summary>
    public bool Matches(string name)
    {
        _current.Clear();
        Begin();
        Follow(_current, Start, name, 0);
        for (var position = 0; position < name.Length && _current.Count > 0; position++)
        {
            _next.Clear();
            Begin();
            foreach (var step in _current)
            {
                var (kind, next, _) = _steps[step];
                if (kind >= 0 && _sets[kind].Contains(name[position]))
                {
                    Follow(_next, next, name, position + 1);
                }
            }

            (_current, _next) = (_next, _current);
        }

        return _current.Exists(step => _steps[step].Kind == Accept);
    }

    private void Begin()
    {
        if (++_round == int.MaxValue)
        {
            Array.Clear(_seen);
            _round = 1;
        }
    }

    // Adds the character and accept steps that are reachable without consuming a character.
    private void Follow(List<int> steps, int from, string name, int position)
    {
        _pending.Push(from);
        while (_pending.TryPop(out var step))
        {
            if (_seen[step] == _round)
            {
                continue;
            }

            _seen[step] = _round;
            var (kind, next, other) = _steps[step];
            switch (kind)
            {
                case Split:
                    _pending.Push(other);
                    _pending.Push(next);
                    break;
                case Anchor:
                    if (IsAt((PatternAnchor)other, name, position))
                    {
                        _pending.Push(next);
                    }

                    break;
                default:
                    steps.Add(step);
                    break;
            }
        }
    }

    private static bool IsAt(PatternAnchor anchor, string name, int position)
    {
        var isEdge = IsWord(name, position - 1) != IsWord(name, position);
        return anchor switch
        {
            PatternAnchor.Start => position == 0,
            PatternAnchor.End => position == name.Length,
            PatternAnchor.LineStart => position == 0 || name[position - 1] == '\n',
            PatternAnchor.LineEnd => position == name.Length || name[position] == '\n',
            PatternAnchor.WordEdge => isEdge,
            _ => !isEdge,
        };
    }

    private static bool IsWord(string name, int position) =>
        position >= 0 && position < name.Length && PatternClass.Words.Contains(name[position]);

    private int Add(int kind, int next, int other)
    {
        _steps.Add((kind, next, other));
        return _steps.Count - 1;
    }

    // Compiles backwards, so that each step's successor is known, and returns the first step. The parser bounds the recursion depth.
    private int Write(PatternNode node, int next)
    {
        switch (node)
        {
            case PatternNode.Character one:
                _sets.Add(one.Set);
                return Add(_sets.Count - 1, next, 0);
            case PatternNode.Assertion position:
                return Add(Anchor, next, (int)position.Anchor);
            case PatternNode.Sequence sequence:
                for (var i = sequence.Parts.Length - 1; i >= 0; i--)
                {
                    next = Write(sequence.Parts[i], next);
                }

                return next;
            case PatternNode.Choice choice:
                var first = Write(choice.Parts[^1], next);
                for (var i = choice.Parts.Length - 2; i >= 0; i--)
                {
                    first = Add(Split, Write(choice.Parts[i], next), first);
                }

                return first;
            default:
                return WriteRepeat((PatternNode.Repeat)node, next);
        }
    }

    private int WriteRepeat(PatternNode.Repeat repeat, int next)
    {
        var least = repeat.Min;
        if (repeat.Max is not { } most)
        {
            // The last required repetition is also the loop body.
            var loop = Add(Split, 0, next);
            var part = Write(repeat.Part, loop);
            _steps[loop] = (Split, part, next);
            (next, least) = least > 0 ? (part, least - 1) : (loop, 0);
        }
        else
        {
            // Each optional repetition leads to the next one or to the end.
            var end = next;
            for (var i = least; i < most; i++)
            {
                next = Add(Split, Write(repeat.Part, next), end);
            }
        }

        for (var i = 0; i < least; i++)
        {
            next = Write(repeat.Part, next);
        }

        return next;
    }
}
