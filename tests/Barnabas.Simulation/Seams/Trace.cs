namespace Barnabas.Simulation.Seams;

/// <summary>
/// Records a run as a hash of all events and as its last lines of text. Two runs of one seed have the same hash. Owned by the simulator's
/// thread.
/// </summary>
internal sealed class Trace
{
    // When a single seed is replayed, keep every line.
    private static readonly int MaxLines = Environment.GetEnvironmentVariable("BARNABAS_SIM_SEED") is null ? 300 : int.MaxValue;
    private readonly Queue<string> _lines = new();

    /// <summary>The FNV-1a hash of all events so far.</summary>
    public ulong Hash { get; private set; } = 14695981039346656037;

    /// <summary>The last lines, oldest first.</summary>
    public IEnumerable<string> Lines => _lines;

    /// <summary>Records a frequent event in the hash only.</summary>
    public void AddToHash(string text, long number)
    {
        foreach (var letter in text)
        {
            Add(letter);
        }

        Add((ulong)number);
    }

    /// <summary>Records an event in the hash and as a line for failure messages.</summary>
    public void Log(long nowUs, string line)
    {
        AddToHash(line, nowUs);
        _lines.Enqueue($"{nowUs / 1000.0, 12:F3} ms  {line}");
        if (_lines.Count > MaxLines)
        {
            _lines.Dequeue();
        }
    }

    private void Add(ulong value) => Hash = (Hash ^ value) * 1099511628211;
}
