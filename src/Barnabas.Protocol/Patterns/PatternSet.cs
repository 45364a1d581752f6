namespace Barnabas.Protocol.Patterns;

/// <summary>Parses one bracketed character class.</summary>
internal sealed class PatternSet(PatternReader reader, bool ignoresCase)
{
    /// <summary>Parses from the opening bracket to the closing bracket.</summary>
    public PatternClass Read()
    {
        reader.Take();
        var isNegated = reader.TryTake('^');
        var set = default(PatternClass);
        for (var isFirst = true; isFirst || reader.Peek != ']'; isFirst = false)
        {
            if (reader.AtEnd)
            {
                throw Unclosed();
            }

            set |= Item();
            if (reader.AtEnd)
            {
                throw Unclosed();
            }
        }

        reader.Take();
        return isNegated ? ~set : set;
    }

    // A hyphen that follows a complete item, as in [a-z0-9-_], is an ordinary character.
    private PatternClass Item()
    {
        if (reader.IsAtPosixClass)
        {
            return Posix();
        }

        if (reader.Peek == '\\' && PatternEscapes.TryTakeClass(reader, ignoresCase) is { } named)
        {
            return named;
        }

        var low = Character();
        var high = low;
        if (reader.TryTakeRangeHyphen())
        {
            high = reader.AtEnd ? throw Unclosed() : Character();
        }

        return high < low ? throw new PatternException(PatternErrors.DescendingRange) : PatternClass.Range(low, high, ignoresCase);
    }

    private PatternClass Posix()
    {
        reader.TryTake("[:");
        var isNegated = reader.TryTake('^');
        var set = PatternClass.Posix(reader.TakeUntil(":]")) ?? throw new PatternException(PatternErrors.PosixClass);
        set = ignoresCase ? set.IgnoreCase() : set;
        return isNegated ? ~set : set;
    }

    private int Character() => reader.Peek == '\\' ? PatternEscapes.TakeCodePoint(reader) : reader.TakeRune();

    private static PatternException Unclosed() => new(PatternErrors.UnclosedSet);
}
