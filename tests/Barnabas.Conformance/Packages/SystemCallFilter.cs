using System.Runtime.InteropServices;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>
/// Applies the system call filter of a systemd unit as systemd.exec(5) describes it, without a running systemd. Stateless.
/// </summary>
internal static partial class SystemCallFilter
{
    private const string Seccomp = "libseccomp.so.2";
    private const uint Allow = 0x7FFF0000,
        KillProcess = 0x80000000,
        ReturnEperm = 0x00050001;

    /// <summary>
    /// Runs <paramref name="start"/> on a thread that has the unit's filter. The processes that it starts inherit the filter.
    /// </summary>
    public static void Run(string unitFile, Action start)
    {
        var unit = File.ReadLines(unitFile).Select(line => line.Split('=', 2)).ToLookup(line => line[0], line => line[^1]);
        var allowed = unit["SystemCallFilter"]
            .SelectMany(line => line.Split(' '))
            .Append("@default")
            .SelectMany(Expand)
            .Distinct()
            .ToList();
        var defaultAction = unit["SystemCallErrorNumber"].SingleOrDefault() switch
        {
            null => KillProcess,
            "EPERM" => ReturnEperm,
            var other => throw new NotSupportedException($"SystemCallErrorNumber={other}"),
        };

        // A seccomp filter cannot be removed, so use a dedicated thread instead of the thread pool.
        Task.Factory.StartNew(
                () =>
                {
                    Load(allowed, defaultAction);
                    start();
                },
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default
            )
            .GetAwaiter()
            .GetResult();
    }

    private static IEnumerable<string> Expand(string name) =>
        !name.StartsWith('@')
            ? [name]
            : Command
                .Run("systemd-analyze", ["syscall-filter", name])
                .Succeeded()
                .Text.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                .Skip(1)
                .Where(line => line[0] != '#')
                .SelectMany(Expand);

    private static void Load(List<string> allowed, uint defaultAction)
    {
        var filter = Create(defaultAction);

        // systemd also ignores names that libseccomp does not know.
        foreach (var number in allowed.Select(Resolve).Where(number => number >= 0))
        {
            Assert.Equal(0, AddRule(filter, Allow, number, 0, 0));
        }

        Assert.Equal(0, Load(filter));
        Release(filter);
    }

    [LibraryImport(Seccomp, EntryPoint = "seccomp_init")]
    private static partial nint Create(uint defaultAction);

    [LibraryImport(Seccomp, EntryPoint = "seccomp_syscall_resolve_name", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Resolve(string name);

    [LibraryImport(Seccomp, EntryPoint = "seccomp_rule_add_array")]
    private static partial int AddRule(nint filter, uint action, int number, uint conditionCount, nint conditions);

    [LibraryImport(Seccomp, EntryPoint = "seccomp_load")]
    private static partial int Load(nint filter);

    [LibraryImport(Seccomp, EntryPoint = "seccomp_release")]
    private static partial void Release(nint filter);
}
