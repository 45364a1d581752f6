using System.Runtime.InteropServices;
using Barnabas.Base.Bytes;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// Allocates Linux's transparent huge pages, which a <see cref="DirectRead"/> needs to be fast. It bypasses the C library's heap, which
/// would keep the advice for other allocations. Thread-safe.
/// </summary>
internal sealed partial class HugePages : PageAllocator
{
    private const string Settings = "/sys/kernel/mm/transparent_hugepage";
    private const int ReadWrite = 3,
        PrivateAnonymous = 0x22,
        UseHugePages = 14;

    /// <summary>Whether the kernel provides pages of this size on request. It still uses small pages if its memory is fragmented.</summary>
    public static bool AreAvailable { get; } = OperatingSystem.IsLinux() && ReadSettings();

    /// <inheritdoc/>
    public override nint Allocate()
    {
        var mapped = Map(0, 2 * PageBytes, ReadWrite, PrivateAnonymous, descriptor: -1, position: 0);
        if (mapped == -1)
        {
            throw new InsufficientMemoryException("cannot map the memory for a cold read");
        }

        // The ranges around the aligned page are unmapped. The first can be empty, which only fails the call.
        var page = (mapped + PageBytes - 1) & -PageBytes;
        _ = Unmap(mapped, page - mapped);
        _ = Unmap(page + PageBytes, mapped + PageBytes - page);
        _ = Advise(page, PageBytes, UseHugePages);
        return page;
    }

    /// <inheritdoc/>
    public override void Free(nint address) => _ = Unmap(address, PageBytes);

    private static bool ReadSettings()
    {
        try
        {
            return !File.ReadAllText($"{Settings}/enabled").Contains("[never]", StringComparison.Ordinal)
                && File.ReadAllText($"{Settings}/hpage_pmd_size") == $"{PageBytes}\n";
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    [LibraryImport("libc", EntryPoint = "mmap")]
    private static partial nint Map(nint address, nint length, int protection, int flags, int descriptor, long position);

    [LibraryImport("libc", EntryPoint = "munmap")]
    private static partial int Unmap(nint address, nint length);

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int Advise(nint address, nint length, int advice);
}
