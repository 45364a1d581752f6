using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Barnabas.Base.Bytes;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>MySQL's GTID set: intervals of numbers for each source and tag. Owned by one thread at a time.</summary>
internal sealed class MySqlGtidSet : GtidSet
{
    public const int MaxTagLength = 32;
    public const ulong MaxNumber = long.MaxValue - 1;

    // The intervals of a key are sorted, and neither overlap nor touch.
    private readonly Dictionary<(Guid Source, string Tag), List<(ulong First, ulong Last)>> _intervals = [];

    public override bool IsEmpty => _intervals.Count == 0;

    private IEnumerable<KeyValuePair<(Guid Source, string Tag), List<(ulong First, ulong Last)>>> Sorted =>
        _intervals.OrderBy(entry => entry.Key.Source).ThenBy(entry => entry.Key.Tag, StringComparer.Ordinal);

    public static bool IsTag(string text) =>
        text.Length is > 0 and <= MaxTagLength
        && !char.IsAsciiDigit(text[0])
        && text.All(next => next == '_' || char.IsAsciiLetterOrDigit(next));

    public override void Add(Gtid gtid) => Add((gtid.Source, gtid.Tag!), gtid.Number, gtid.Number);

    public override bool Contains(Gtid gtid) => Contains((gtid.Source, gtid.Tag!), gtid.Number, gtid.Number);

    public override bool Contains(GtidSet other) =>
        ((MySqlGtidSet)other)._intervals.All(entry => entry.Value.TrueForAll(range => Contains(entry.Key, range.First, range.Last)));

    public override GtidSet Clone()
    {
        var copy = new MySqlGtidSet();
        foreach (var (key, intervals) in _intervals)
        {
            copy._intervals[key] = [.. intervals];
        }

        return copy;
    }

    public override IEnumerable<Gtid> GetLast() => Sorted.Select(entry => new Gtid(entry.Key.Source, entry.Key.Tag, entry.Value[^1].Last));

    public override GtidSet WithoutLast(Gtid gtid)
    {
        var copy = (MySqlGtidSet)Clone();
        var key = (gtid.Source, gtid.Tag!);
        var intervals = copy._intervals[key];
        var first = intervals[^1].First;
        intervals.RemoveAt(intervals.Count - 1);
        if (first < gtid.Number)
        {
            intervals.Add((first, gtid.Number - 1));
        }
        else if (intervals.Count == 0)
        {
            copy._intervals.Remove(key);
        }

        return copy;
    }

    public override string ToString()
    {
        var text = new StringBuilder();
        Guid? previous = null;
        foreach (var ((source, tag), intervals) in Sorted)
        {
            text.Append(
                    source == previous ? ""
                    : previous is null ? $"{source}"
                    : $",{source}"
                )
                .Append(tag == "" ? "" : $":{tag}");
            text.AppendJoin("", intervals.Select(range => range.First == range.Last ? $":{range.First}" : $":{range.First}-{range.Last}"));
            previous = source;
        }

        return text.ToString();
    }

    /// <summary>Returns the binary form for the dump command. Only a set with tags has the format that MySQL 8.3 introduced.</summary>
    public byte[] Encode()
    {
        using var output = new ByteWriter();
        void Write(ulong value) => BinaryPrimitives.WriteUInt64LittleEndian(output.Take(8), value);

        // The tagged format has its version in the first and in the last byte of the count.
        var hasTags = _intervals.Keys.Any(key => key.Tag != "");
        Write(hasTags ? (1UL << 56) | ((ulong)_intervals.Count << 8) | 1 : (ulong)_intervals.Count);
        foreach (var ((source, tag), intervals) in Sorted)
        {
            source.TryWriteBytes(output.Take(16), bigEndian: true, out _);
            if (hasTags)
            {
                output.WriteUInt8((byte)(tag.Length << 1));
                output.WriteUtf8(tag);
            }

            Write((ulong)intervals.Count);
            foreach (var (first, last) in intervals)
            {
                Write(first);
                Write(last + 1);
            }
        }

        return output.Written.ToArray();
    }

    protected override bool TryAddEntry(string entry)
    {
        var parts = entry.Split(':', StringSplitOptions.TrimEntries);
        if (parts.Length < 2 || IsTag(parts[^1]) || !Guid.TryParseExact(parts[0], "D", out var source))
        {
            return false;
        }

        var tag = "";
        foreach (var part in parts.AsSpan(1))
        {
            if (IsTag(part))
            {
                tag = part.ToLowerInvariant();
            }
            else if (
                part.Split('-', 2) is var ends
                && TryParseNumber(ends[0], out var first)
                && TryParseNumber(ends[^1], out var last)
                && first <= last
            )
            {
                Add((source, tag), first, last);
            }
            else
            {
                return false;
            }
        }

        return true;
    }

    private static bool TryParseNumber(string text, out ulong number) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number) && number is > 0 and <= MaxNumber;

    /// <summary>Returns the index of the first interval that ends at or after a number.</summary>
    private static int Find(List<(ulong First, ulong Last)> intervals, ulong number)
    {
        var low = 0;
        var high = intervals.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = intervals[middle].Last < number ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    private bool Contains((Guid, string) key, ulong first, ulong last) =>
        _intervals.TryGetValue(key, out var intervals)
        && Find(intervals, last) is var index
        && index < intervals.Count
        && intervals[index].First <= first;

    private void Add((Guid, string) key, ulong first, ulong last)
    {
        if (!_intervals.TryGetValue(key, out var intervals))
        {
            _intervals[key] = intervals = [];
        }

        int start = Find(intervals, first - 1),
            end = start;
        for (; end < intervals.Count && intervals[end].First <= last + 1; end++)
        {
            first = Math.Min(first, intervals[end].First);
            last = Math.Max(last, intervals[end].Last);
        }

        intervals.RemoveRange(start, end - start);
        intervals.Insert(start, (first, last));
    }
}
