using System.Globalization;

namespace Barnabas.Conformance.Faults.PowerCuts;

/// <summary>Sets the kernel's writeback interval for dirty pages, and restores it when disposed. Owned by one test.</summary>
internal sealed class Writeback : IDisposable
{
    private const string Path = "/proc/sys/vm/dirty_writeback_centisecs";
    private readonly string before = File.ReadAllText(Path);

    public Writeback(int centiseconds) => File.WriteAllText(Path, centiseconds.ToString(CultureInfo.InvariantCulture));

    public void Dispose() => File.WriteAllText(Path, before);
}
