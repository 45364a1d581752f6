using Barnabas.Base.Bytes;

namespace Barnabas.Broker.ColdReading;

/// <summary>The memory of cold blocks, two of which share a page. Thread-safe.</summary>
internal sealed class ColdMemory(PageAllocator allocator)
{
    /// <summary>The size and the alignment of a block.</summary>
    public const int BlockBytes = PageAllocator.PageBytes / 2;

    private readonly List<nint> _free = [];

    /// <summary>Returns the address of a block with undefined contents.</summary>
    public nint Rent()
    {
        lock (_free)
        {
            if (_free.Count == 0)
            {
                var page = allocator.Allocate();
                _free.AddRange(page, page + BlockBytes);
            }

            // Filling a page that is in use lets the others be freed.
            var index = Math.Max(0, _free.FindIndex(block => !IsPageFree(block)));
            var rented = _free[index];
            _free.RemoveAt(index);
            return rented;
        }
    }

    /// <summary>Keeps a block for reuse, until <see cref="Trim"/>.</summary>
    public void Return(nint block)
    {
        lock (_free)
        {
            _free.Add(block);
        }
    }

    /// <summary>Frees the pages of which no block is in use.</summary>
    public void Trim()
    {
        lock (_free)
        {
            foreach (var page in _free.FindAll(block => (block & BlockBytes) == 0 && IsPageFree(block)))
            {
                _free.Remove(page);
                _free.Remove(page + BlockBytes);
                allocator.Free(page);
            }
        }
    }

    private bool IsPageFree(nint freeBlock) => _free.Contains(freeBlock ^ BlockBytes);
}
