using System.Text;

namespace Barnabas.Tests.Corruption;

/// <summary>The files and byte ranges that a mutation changed. Owned by one round of a test.</summary>
internal sealed class TouchedFiles
{
    private readonly Dictionary<string, List<(long From, long To)>> _ranges = new(StringComparer.Ordinal);

    public IEnumerable<string> Paths => _ranges.Keys;

    /// <summary>The files whose entire contents were replaced.</summary>
    public HashSet<string> Replaced { get; } = [];

    public void Add(string path, long from, long to)
    {
        _ranges.TryAdd(path, []);
        _ranges[path].Add((from, to));
    }

    public bool Contains(string path) => _ranges.ContainsKey(path);

    /// <summary>Returns whether any byte in [<paramref name="from"/>, <paramref name="to"/>) of the file may be corrupt.</summary>
    public bool Overlaps(string path, long from, long to) =>
        _ranges.TryGetValue(path, out var ranges) && ranges.Exists(range => range.From < to && from < range.To);
}

/// <summary>
/// Applies a seeded corruption to a data directory: it flips bits in, truncates, overwrites, swaps, replaces, deletes or extends files.
/// Every kind of file is equally likely to be chosen, regardless of how many files of that kind exist. Used once.
/// </summary>
internal sealed class DirectoryMutation(WrittenDirectory written, MemoryDisk disk, Random random)
{
    private readonly List<string> _descriptions = [];

    public TouchedFiles Touched { get; } = new();

    /// <summary>Describes the changes.</summary>
    public override string ToString() => string.Join("; ", _descriptions);

    /// <summary>Classifies a file by its name and directory.</summary>
    public static string GetKind(string path)
    {
        var name = Path.GetFileName(path);
        var folder = Path.GetFileName(Path.GetDirectoryName(path))!;
        var prefix =
            folder == "__cluster_metadata-0" ? "metadata"
            : folder.StartsWith("__", StringComparison.Ordinal) ? "internal"
            : "";
        return char.IsDigit(name[0]) ? $"{prefix}{Path.GetExtension(name)}" : name;
    }

    /// <summary>Corrupts one file, or occasionally two or three.</summary>
    public DirectoryMutation Apply()
    {
        for (
            var count = random.Next(10) switch
            {
                < 7 => 1,
                < 9 => 2,
                _ => 3,
            };
            count > 0;
            count--
        )
        {
            Change(Pick());
        }

        return this;
    }

    private string Pick()
    {
        while (true)
        {
            var kind = written.Kinds[random.Next(written.Kinds.Length)];
            var path = kind[random.Next(kind.Length)];
            if (disk.FileExists(path))
            {
                return path;
            }
        }
    }

    private void Change(string path)
    {
        var bytes = disk.Get(path);
        switch (random.Next(bytes.Length == 0 ? 3 : 8))
        {
            case 0:
                Delete(path, bytes);
                break;
            case 1:
                Replace(path, bytes);
                break;
            case 2:
                Extend(path, bytes);
                break;
            case 3:
                Swap(path, bytes);
                break;
            case 4:
                var length = random.Next(bytes.Length);
                disk.Put(path, bytes[..length]);
                Describe($"truncated {path} to {length} bytes");
                Touched.Add(path, length, long.MaxValue);
                break;
            case 5:
                Overwrite(path, bytes, isRandom: false);
                break;
            case 6:
                Overwrite(path, bytes, isRandom: true);
                break;
            default:
                Flip(path, bytes);
                break;
        }
    }

    private void Delete(string path, byte[] bytes)
    {
        disk.Delete(path);
        Describe($"deleted {path}");
        Touched.Add(path, 0, bytes.Length + 1);
    }

    private void Replace(string path, byte[] bytes)
    {
        var foreign = random.Next(3) switch
        {
            0 => Encoding.ASCII.GetBytes("Dear Milena,\nthis is no file of yours.\n"),
            1 => disk.Get(Pick()),
            _ => RandomBytes(random.Next(5000)),
        };
        disk.Put(path, foreign);
        Describe($"replaced {path} with {foreign.Length} unrelated bytes");
        Touched.Replaced.Add(path);
        Touched.Add(path, 0, Math.Max(bytes.Length, foreign.Length) + 1);
    }

    private void Extend(string path, byte[] bytes)
    {
        var tail = random.Next(2) == 0 ? new byte[random.Next(1, 5000)] : RandomBytes(random.Next(1, 300));
        disk.Put(path, [.. bytes, .. tail]);
        Describe($"extended {path} by {tail.Length} bytes");
        Touched.Add(path, bytes.Length, long.MaxValue);
    }

    private void Swap(string path, byte[] bytes)
    {
        // The other file is either of the same kind or arbitrary.
        var sameKind = written.Kinds.First(kind => kind.Contains(path));
        var other = sameKind[random.Next(sameKind.Length)];
        other = random.Next(2) == 0 && disk.FileExists(other) ? other : Pick();
        var others = disk.Get(other);
        disk.Put(path, others);
        disk.Put(other, bytes);
        Describe($"swapped {path} and {other}");
        Touched.Replaced.UnionWith([path, other]);
        Touched.Add(path, 0, Math.Max(bytes.Length, others.Length) + 1);
        Touched.Add(other, 0, Math.Max(bytes.Length, others.Length) + 1);
    }

    private void Overwrite(string path, byte[] bytes, bool isRandom)
    {
        var from = random.Next(bytes.Length);
        var count = random.Next(3) == 0 ? bytes.Length - from : random.Next(1, Math.Min(200, bytes.Length - from) + 1);
        if (isRandom)
        {
            random.NextBytes(bytes.AsSpan(from, count));
        }
        else
        {
            bytes.AsSpan(from, count).Clear();
        }

        disk.Put(path, bytes);
        Describe($"{(isRandom ? "random bytes" : "zeros")} in {path} from {from} to {from + count}");
        Touched.Add(path, from, from + count);
    }

    private void Flip(string path, byte[] bytes)
    {
        for (var count = random.Next(1, 4); count > 0; count--)
        {
            var at = random.Next(bytes.Length);
            bytes[at] ^= (byte)(1 << random.Next(8));
            Describe($"flipped a bit of byte {at} of {path}");
            Touched.Add(path, at, at + 1);
        }

        disk.Put(path, bytes);
    }

    private byte[] RandomBytes(int count)
    {
        var bytes = new byte[count];
        random.NextBytes(bytes);
        return bytes;
    }

    private void Describe(string text) => _descriptions.Add(text);
}
