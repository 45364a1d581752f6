using System.Runtime.InteropServices;

namespace Barnabas.Base.Bytes;

/// <summary>Allocates native memory with the size and the alignment of a huge page. Thread-safe.</summary>
public unsafe class PageAllocator
{
    /// <summary>The size and the alignment of an allocation.</summary>
    public const int PageBytes = 2 << 20;

    /// <summary>Uses the C library's heap.</summary>
    public static PageAllocator Default { get; } = new();

    /// <summary>Returns the address of memory with undefined contents.</summary>
    /// <exception cref="OutOfMemoryException">The system has no memory.</exception>
    public virtual nint Allocate() => (nint)NativeMemory.AlignedAlloc(PageBytes, PageBytes);

    /// <summary>Frees the memory at an address that <see cref="Allocate"/> has returned.</summary>
    public virtual void Free(nint address) => NativeMemory.AlignedFree((void*)address);
}
