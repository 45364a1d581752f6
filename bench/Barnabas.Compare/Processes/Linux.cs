using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Barnabas.Compare.Processes;

/// <summary>The facilities of Linux that the workloads need. Stateless.</summary>
internal static unsafe partial class Linux
{
    private const int DontNeed = 4,
        Monotonic = 1,
        AbsoluteTime = 1,
        Interrupted = 4,
        LowestPriority = 19,
        ProtectRead = 1,
        MapShared = 1;

    /// <summary>The monotonic time in nanoseconds, which is the unit of <see cref="Stopwatch"/> on Linux.</summary>
    public static long NowNs => Stopwatch.GetTimestamp();

    /// <summary>Returns the processor, memory and kernel in one line.</summary>
    public static string DescribeMachine()
    {
        static string? Find(string file, string key) =>
            File.ReadLines(file).FirstOrDefault(line => line.StartsWith(key, StringComparison.Ordinal))?.Split(':')[1].Trim();

        var processor = Find("/proc/cpuinfo", "model name") ?? $"{RuntimeInformation.OSArchitecture}";
        var memoryGiB = double.Parse(Find("/proc/meminfo", "MemTotal")!.Split(' ')[0], provider: null) / (1 << 20);
        return $"{processor}, {Environment.ProcessorCount} cores, {memoryGiB:F0} GiB, Linux {Environment.OSVersion.Version.ToString(2)}";
    }

    /// <summary>Sleeps until a time of <see cref="NowNs"/>, more precisely than <see cref="Thread.Sleep(int)"/>.</summary>
    public static void SleepUntil(long timeNs)
    {
        var time = new TimeSpec(timeNs / 1_000_000_000, timeNs % 1_000_000_000);
        while (Sleep(Monotonic, AbsoluteTime, &time, null) == Interrupted)
        {
            // A signal ended the sleep early.
        }
    }

    /// <summary>Gives the calling thread the lowest priority.</summary>
    public static void LowerThreadPriority() => _ = SetPriority(0, 0, LowestPriority);

    /// <summary>Writes back the file system that contains a folder.</summary>
    public static void SyncFileSystem(string folder)
    {
        using var file = File.OpenHandle(Path.Combine(folder, "sync"), FileMode.Create, FileAccess.Write);
        _ = SyncFs(file);
    }

    /// <summary>Writes a file back, and removes it from the page cache.</summary>
    public static void Evict(string path)
    {
        using var file = Open(path);
        _ = SyncData(file);
        _ = Advise(file, 0, 0, DontNeed);
    }

    /// <summary>Reads a file with O_DIRECT, which neither adds pages to the page cache nor removes any.</summary>
    public static byte[] ReadDirectly(string path)
    {
        var (page, direct) = (Environment.SystemPageSize, RuntimeInformation.OSArchitecture == Architecture.X64 ? 0x4000 : 0x10000);
        using var file = new SafeFileHandle(OpenPath(path, direct), ownsHandle: true);
        var length = file.IsInvalid ? throw new IOException($"cannot open {path}") : (int)RandomAccess.GetLength(file);
        var buffer = new byte[length + (2 * page)];
        fixed (byte* start = buffer)
        {
            var aligned = buffer.AsSpan((int)(-(nint)start & (page - 1)), ((length / page) + 1) * page);
            return aligned[..RandomAccess.Read(file, aligned, 0)].ToArray();
        }
    }

    /// <summary>Returns how many bytes of a file are in the page cache, in whole pages.</summary>
    public static long GetCachedBytes(string path)
    {
        using var file = Open(path);
        var length = (nuint)RandomAccess.GetLength(file);
        if (length == 0)
        {
            return 0;
        }

        var pages = new byte[(length / (nuint)Environment.SystemPageSize) + 1];
        var address = Map(0, length, ProtectRead, MapShared, file, 0);
        var isKnown = address != -1 && InCore(address, length, pages) == 0;
        _ = Unmap(address, length);
        return isKnown
            ? (long)pages.Count(page => (page & 1) != 0) * Environment.SystemPageSize
            : throw new IOException($"cannot query the page cache for {path}");
    }

    /// <summary>Returns the user and system CPU time of a process in seconds, more precisely than the ticks in /proc.</summary>
    public static double GetCpuSeconds(int process) =>
        GetCpuClock(process, out var clock) == 0 && GetTime(clock, out var time) == 0
            ? time.Seconds + (time.Nanoseconds / 1e9)
            : throw new InvalidOperationException("the measured process has exited");

    /// <summary>Returns the time that all cores have spent idle or waiting for I/O, and their total time.</summary>
    public static (long Idle, long Total) GetCoreTicks()
    {
        var fields = File.ReadLines("/proc/stat").First().Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var ticks = Array.ConvertAll(fields[1..9], field => long.Parse(field, provider: null));
        return (ticks[3] + ticks[4], ticks.Sum());
    }

    /// <summary>Returns a function that reads the CPU seconds of a process's current threads whose names contain a text.</summary>
    public static Func<double> CreateThreadClock(int process, string name)
    {
        static string Read(string path)
        {
            try
            {
                return File.ReadAllText(path);
            }
            catch (IOException)
            {
                // The thread has ended.
                return "0";
            }
        }

        var threads = Array.FindAll(Directory.GetDirectories($"/proc/{process}/task"), thread =>
            Read($"{thread}/comm").Contains(name, StringComparison.Ordinal)
        );
        return threads.Length > 0
            ? () => threads.Sum(thread => long.Parse(Read($"{thread}/schedstat").Split(' ')[0], provider: null)) / 1e9
            : throw new InvalidOperationException($"the process has no thread with '{name}' in its name");
    }

    /// <summary>Makes a request to the file system of a folder. Returns false if it fails.</summary>
    public static bool TryControl(string folder, uint request, uint argument)
    {
        using var handle = new SafeFileHandle(OpenPath(folder, flags: 0), ownsHandle: true);
        return Control(handle, request, &argument) == 0;
    }

    /// <summary>Sends a signal to a process.</summary>
    [LibraryImport("libc", EntryPoint = "kill")]
    public static partial int Signal(int process, int signal);

    private static SafeFileHandle Open(string path) => File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenPath(string path, int flags);

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int Control(SafeFileHandle file, nuint request, uint* argument);

    [LibraryImport("libc", EntryPoint = "clock_nanosleep")]
    private static partial int Sleep(int clock, int flags, TimeSpec* time, TimeSpec* remaining);

    [LibraryImport("libc", EntryPoint = "setpriority")]
    private static partial int SetPriority(int kind, int id, int nice);

    [LibraryImport("libc", EntryPoint = "syncfs")]
    private static partial int SyncFs(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fdatasync")]
    private static partial int SyncData(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(SafeFileHandle file, long position, long length, int advice);

    [LibraryImport("libc", EntryPoint = "mmap")]
    private static partial nint Map(nint address, nuint length, int protection, int flags, SafeFileHandle file, long position);

    [LibraryImport("libc", EntryPoint = "munmap")]
    private static partial int Unmap(nint address, nuint length);

    [LibraryImport("libc", EntryPoint = "mincore")]
    private static partial int InCore(nint address, nuint length, [Out] byte[] pages);

    [LibraryImport("libc", EntryPoint = "clock_getcpuclockid")]
    private static partial int GetCpuClock(int process, out int clock);

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int GetTime(int clock, out TimeSpec time);

    /// <summary>struct timespec on 64-bit Linux.</summary>
    private readonly record struct TimeSpec(long Seconds, long Nanoseconds);
}
