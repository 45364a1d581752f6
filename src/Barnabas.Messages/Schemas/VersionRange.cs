namespace Barnabas.Messages.Schemas;

/// <summary>An inclusive range of versions. It is empty if the lowest exceeds the highest.</summary>
public readonly struct VersionRange
{
    /// <summary>The empty range.</summary>
    public static readonly VersionRange None = new VersionRange(1, 0);

    public VersionRange(short lowest, short highest)
    {
        Lowest = lowest;
        Highest = highest;
    }

    public short Lowest { get; }

    /// <summary>The last version, or 32767 for an open range such as "3+".</summary>
    public short Highest { get; }

    public bool IsEmpty => Lowest > Highest;

    public bool Contains(short version) => version >= Lowest && version <= Highest;

    /// <summary>Returns whether this range includes all of <paramref name="other"/>.</summary>
    public bool Covers(VersionRange other) => other.IsEmpty || (Lowest <= other.Lowest && Highest >= other.Highest);

    public VersionRange Intersect(VersionRange other) => new VersionRange(Math.Max(Lowest, other.Lowest), Math.Min(Highest, other.Highest));

    /// <summary>Parses "3", "0-5" or "2+".</summary>
    public static VersionRange Parse(string text)
    {
        var dash = text.IndexOf('-');
        if (text.EndsWith("+", StringComparison.Ordinal))
        {
            return new VersionRange(short.Parse(text.Substring(0, text.Length - 1)), short.MaxValue);
        }

        var lowest = short.Parse(dash < 0 ? text : text.Substring(0, dash));
        return new VersionRange(lowest, dash < 0 ? lowest : short.Parse(text.Substring(dash + 1)));
    }

    /// <inheritdoc/>
    public override string ToString()
    {
        if (IsEmpty)
        {
            return "none";
        }

        if (Highest == short.MaxValue)
        {
            return $"{Lowest}+";
        }

        if (Lowest == Highest)
        {
            return $"{Lowest}";
        }

        return $"{Lowest}-{Highest}";
    }
}
