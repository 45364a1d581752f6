using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Barnabas.Base;

namespace Barnabas.Protocol.Schedules;

/// <summary>
/// A resizable array outside the managed heap. Unlike a managed array, a large one is resized without a second copy, and its memory is
/// returned immediately. Owned by one thread at a time.
/// </summary>
internal sealed unsafe class NativeArray<T> : IDisposable
    where T : unmanaged
{
    private T* _items;

    ~NativeArray() => NativeMemory.Free(_items);

    public int Length { get; private set; }

    public Span<T> Span
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => new(_items, Length);
    }

    public ref T this[int index]
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get
        {
            Check.That((uint)index < (uint)Length);
            return ref _items[index];
        }
    }

    /// <summary>Changes the length and keeps the existing items. New items are uninitialized.</summary>
    public void Resize(int length)
    {
        _items = (T*)NativeMemory.Realloc(_items, (nuint)length * (nuint)sizeof(T));
        Length = length;
    }

    public void Dispose()
    {
        NativeMemory.Free(_items);
        _items = null;
        Length = 0;
        GC.SuppressFinalize(this);
    }
}
