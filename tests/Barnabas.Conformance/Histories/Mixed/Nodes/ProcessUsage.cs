using System.Globalization;

namespace Barnabas.Conformance.Histories.Mixed.Nodes;

/// <summary>The resident memory and the open descriptors of one process during its lifetime. Not thread-safe.</summary>
internal sealed class ProcessUsage(int processId, double startSeconds)
{
    private const int CloseOnExec = 0x80000;

    // A node inherits those descriptors of the test process that lack close-on-exec, such as librdkafka's pipes.
    private readonly int _inherited = Directory.GetFiles($"/proc/{processId}/fdinfo").Count(IsInherited);

    private (long First, long Peak, long Last) _residentKiB,
        _descriptors;
    private double _lastSeconds;

    public long FirstDescriptors => _descriptors.First;

    public long Descriptors => _descriptors.Last;

    public long PeakDescriptors => _descriptors.Peak;

    public long ResidentMiB => _residentKiB.Last >> 10;

    /// <summary>Returns a number from a file of /proc that has lines such as <c>name: 12 kB</c>, or 0 if there is no such line.</summary>
    public static long ReadField(string file, string name) =>
        File.ReadLines(file)
            .Where(line => line.StartsWith($"{name}:", StringComparison.Ordinal))
            .Select(line => long.Parse(line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture))
            .FirstOrDefault();

    public void Sample(double seconds)
    {
        Add(ref _residentKiB, ReadField($"/proc/{processId}/status", "VmRSS"));
        Add(ref _descriptors, Directory.GetFileSystemEntries($"/proc/{processId}/fd").Length - _inherited);
        _lastSeconds = seconds;
    }

    /// <summary>Returns what each descriptor refers to.</summary>
    public string DescribeDescriptors() =>
        string.Join('\n', new DirectoryInfo($"/proc/{processId}/fd").GetFileSystemInfos().Select(link => link.LinkTarget).Order());

    public override string ToString() =>
        $"{startSeconds:F0} to {_lastSeconds:F0} s: {_residentKiB.First >> 10}/{_residentKiB.Peak >> 10}/{ResidentMiB} MiB, "
        + $"{FirstDescriptors}/{PeakDescriptors}/{Descriptors} descriptors";

    private static bool IsInherited(string infoFile)
    {
        try
        {
            return (Convert.ToInt64($"{ReadField(infoFile, "flags")}", fromBase: 8) & CloseOnExec) == 0;
        }
        catch (IOException)
        {
            return false; // The node has closed the descriptor.
        }
    }

    private static void Add(ref (long First, long Peak, long Last) figures, long value) =>
        figures = (figures.First == 0 ? value : figures.First, Math.Max(figures.Peak, value), value);
}
