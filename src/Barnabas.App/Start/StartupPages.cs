using System.Globalization;
using System.Runtime.InteropServices;

namespace Barnabas.App.Start;

/// <summary>
/// Unmaps the executable's code once after startup. Linux maps whole runs of cached pages around each page that a process touches, so
/// startup leaves most of the code resident, including that of unused features. The pages stay in the page cache, and a later access maps
/// them again with a minor fault. Stateless.
/// </summary>
internal static partial class StartupPages
{
    private const int DontNeed = 4;

    /// <summary>Releases the pages. A failure only leaves them resident.</summary>
    public static void Release()
    {
        if (!OperatingSystem.IsLinux() || Environment.ProcessPath is not { } program)
        {
            return;
        }

        try
        {
            foreach (var (start, length) in FindCode(File.ReadAllLines("/proc/self/maps"), program))
            {
                _ = Advise(start, length, DontNeed);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The sandbox has no /proc.
        }
    }

    /// <summary>
    /// Returns the mappings of a program's code. Its other read-only mappings must stay: the loader has written relocations to one, and the
    /// runtime its stack cookie to another, and releasing a page discards such writes.
    /// </summary>
    /// <param name="maps">The lines of <c>/proc/self/maps</c>.</param>
    /// <param name="program">The path of the executable.</param>
    public static IEnumerable<(nuint Start, nuint Length)> FindCode(string[] maps, string program) =>
        from line in maps
        let fields = line.Split(' ', 6, StringSplitOptions.TrimEntries)
        where fields[1] == "r-xp" && fields[^1] == program
        let range = fields[0].Split('-')
        select (Parse(range[0]), Parse(range[1]) - Parse(range[0]));

    private static nuint Parse(string address) => nuint.Parse(address, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int Advise(nuint start, nuint length, int advice);
}
