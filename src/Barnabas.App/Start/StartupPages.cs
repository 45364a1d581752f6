using System.Globalization;
using System.Runtime.InteropServices;

namespace Barnabas.App.Start;

/// <summary>
/// Unmaps the executable's code and constants once after startup. Linux maps whole runs of cached pages around each page that a process
/// touches, so startup leaves most of them resident, including those of unused features. The pages stay in the page cache, and a later
/// access maps them again with a minor fault. Stateless.
/// </summary>
internal static partial class StartupPages
{
    private const int DontNeed = 4;
    private const ulong PresentFilePage = (1UL << 63) | (1UL << 61);

    /// <summary>Releases the pages. A failure only leaves them resident.</summary>
    public static void Release()
    {
        if (!OperatingSystem.IsLinux() || Environment.ProcessPath is not { } program)
        {
            return;
        }

        try
        {
            var maps = File.ReadAllLines("/proc/self/maps");
            foreach (var (start, length) in FindMappings(maps, program, "r-xp"))
            {
                _ = Advise(start, length, DontNeed);
            }

            using var pageMap = File.OpenHandle("/proc/self/pagemap");
            var pageBytes = (nuint)Environment.SystemPageSize;
            foreach (var (start, length) in FindMappings(maps, program, "r--p"))
            {
                var entries = new ulong[length / pageBytes];
                RandomAccess.Read(pageMap, MemoryMarshal.AsBytes(entries.AsSpan()), (long)(start / pageBytes * sizeof(ulong)));
                foreach (var (first, count) in FindUnwrittenRuns(entries))
                {
                    _ = Advise(start + ((nuint)first * pageBytes), (nuint)count * pageBytes, DontNeed);
                }
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            // The sandbox has no /proc.
        }
    }

    /// <summary>
    /// Returns the runs of pages that still belong to the file. The others must stay: the loader has written relocations to some read-only
    /// pages, and the runtime its stack cookie to another, and releasing a page discards such writes.
    /// </summary>
    /// <param name="entries">The entries of <c>/proc/self/pagemap</c> for a mapping.</param>
    public static IEnumerable<(int First, int Count)> FindUnwrittenRuns(ulong[] entries)
    {
        for (var (first, next) = (0, 0); next <= entries.Length; next++)
        {
            if (next == entries.Length || (entries[next] & PresentFilePage) != PresentFilePage)
            {
                if (next > first)
                {
                    yield return (first, next - first);
                }

                first = next + 1;
            }
        }
    }

    /// <summary>
    /// Returns some mappings of a program. Writable ones must not be released, because another thread may write meanwhile.
    /// </summary>
    /// <param name="maps">The lines of <c>/proc/self/maps</c>.</param>
    /// <param name="program">The path of the executable.</param>
    /// <param name="permissions">The permissions, as the lines spell them.</param>
    public static IEnumerable<(nuint Start, nuint Length)> FindMappings(string[] maps, string program, string permissions) =>
        from line in maps
        let fields = line.Split(' ', 6, StringSplitOptions.TrimEntries)
        where fields[1] == permissions && fields[^1] == program
        let range = fields[0].Split('-')
        select (Parse(range[0]), Parse(range[1]) - Parse(range[0]));

    private static nuint Parse(string address) => nuint.Parse(address, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int Advise(nuint start, nuint length, int advice);
}
