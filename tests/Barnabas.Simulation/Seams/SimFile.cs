using Barnabas.Base.Seams;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Seams;

/// <summary>An open file of a <see cref="SimDisk"/>. Valid until the process that opened it exits.</summary>
internal sealed class SimFile(SimDisk disk, SimInode inode, string path, long epoch) : IDiskFile
{
    private WindowsRules? _windows = disk.Windows;

    /// <inheritdoc/>
    public string Path => path;

    /// <inheritdoc/>
    public long Length => inode.Length;

    /// <inheritdoc/>
    public int Read(Span<byte> buffer, long position)
    {
        var count = inode.Read(buffer, position);
        inode.Pages.Load(position, disk.IsInspected ? 0 : count);
        return count;
    }

    /// <summary>Loads no page. As on Linux, it returns the contents of a page that is cached, even if the disk lacks them.</summary>
    public int ReadUncached(Span<byte> buffer, long position)
    {
        disk.OnUncachedRead(path);
        return inode.Read(buffer, position);
    }

    /// <inheritdoc/>
    public bool IsResident(long position, int length) => inode.Pages.IsResident(position, Math.Min(length, inode.Length - position));

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<byte> bytes, long position)
    {
        disk.CheckEpoch(epoch);
        var copy = disk.Rewrites(path, bytes.ToArray());
        disk.Begin("write", path, random => inode.Write(copy.AsSpan(0, random.Next(copy.Length + 1)), position, disk.Operations));
        inode.ModifiedMs = disk.NowMs;
        if (disk.Shortage?.Allocate(inode, position + copy.Length) is { } end && end < position + copy.Length)
        {
            inode.Write(copy.AsSpan(0, (int)Math.Max(0, end - position)), position, disk.Operations);
            if (disk.Shortage.Bug == StorageBug.ShortWriteIgnored && path.EndsWith(".log", StringComparison.Ordinal))
            {
                return;
            }

            throw disk.Shortage.CreateFullException("write", path);
        }

        if (disk.DelaysWrite(path))
        {
            disk.DelayWrite(() => inode.Write(copy, position, disk.Operations));
        }
        else
        {
            inode.Write(copy, position, disk.Operations);
        }
    }

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<BytePiece> pieces, long position)
    {
        var bytes = new List<byte>();
        foreach (var piece in pieces)
        {
            bytes.AddRange(piece.Span);
        }

        Write(bytes.ToArray(), position);
    }

    /// <inheritdoc/>
    public void Truncate(long length)
    {
        disk.CheckEpoch(epoch);
        disk.Begin("truncate", path);
        inode.Truncate(disk.TruncatesTo(path, length), disk.Operations);
    }

    /// <inheritdoc/>
    public void Reserve(long length)
    {
        disk.CheckEpoch(epoch);
        disk.Begin("reserve", path);
        inode.ReservedLength = Math.Max(inode.ReservedLength, disk.Shortage?.Allocate(inode, length) ?? length);
        if (inode.ReservedLength < length)
        {
            throw disk.Shortage!.CreateFullException("reserve", path);
        }
    }

    /// <inheritdoc/>
    public void Sync()
    {
        disk.CheckEpoch(epoch);
        disk.Begin("fsync", path);
        if (!disk.TrySync(inode, path))
        {
            throw SimDisk.CreateSyncException(path);
        }
    }

    /// <inheritdoc/>
    public void DropCachedPages()
    {
        if (!disk.KeepsCachedPages)
        {
            inode.DropCleanPages();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _windows?.OnClosed(inode);
        _windows = null;
    }
}
