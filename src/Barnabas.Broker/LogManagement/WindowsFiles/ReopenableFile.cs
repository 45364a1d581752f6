using Barnabas.Base.Seams;

namespace Barnabas.Broker.LogManagement.WindowsFiles;

/// <summary>
/// An open file of a <see cref="WindowsDisk"/>, whose handle is closed during a rename. Thread-safe as <see cref="IDiskFile"/> specifies.
/// </summary>
internal sealed class ReopenableFile(IDisk disk, OpenPaths paths, string path, FileOpen mode) : IDiskFile
{
    private readonly object _gate = new();
    private IDiskFile _file = disk.Open(path, mode);
    private int _calls;
    private bool _isSuspended,
        _needsReopen,
        _isDisposed;

    /// <summary>The current path. Changed only while the file is suspended.</summary>
    public string Path { get; set; } = path;

    /// <inheritdoc/>
    public long Length
    {
        get
        {
            using var call = new Call(this);
            return call.File.Length;
        }
    }

    /// <inheritdoc/>
    public int Read(Span<byte> buffer, long position)
    {
        using var call = new Call(this);
        return call.File.Read(buffer, position);
    }

    /// <inheritdoc/>
    public int ReadUncached(Span<byte> buffer, long position)
    {
        using var call = new Call(this);
        return call.File.ReadUncached(buffer, position);
    }

    /// <inheritdoc/>
    public void DropCachedPages()
    {
        using var call = new Call(this);
        call.File.DropCachedPages();
    }

    /// <summary>Returns false during a rename, because a read would wait for it.</summary>
    public bool IsResident(long position, int length)
    {
        lock (_gate)
        {
            return !_isSuspended && !_needsReopen && _file.IsResident(position, length);
        }
    }

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<byte> bytes, long position)
    {
        using var call = new Call(this);
        call.File.Write(bytes, position);
    }

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<BytePiece> pieces, long position)
    {
        using var call = new Call(this);
        call.File.Write(pieces, position);
    }

    /// <inheritdoc/>
    public void Truncate(long length)
    {
        using var call = new Call(this);
        call.File.Truncate(length);
    }

    /// <inheritdoc/>
    public void Reserve(long length)
    {
        using var call = new Call(this);
        call.File.Reserve(length);
    }

    /// <inheritdoc/>
    public void Sync()
    {
        using var call = new Call(this);
        call.File.Sync();
    }

    /// <summary>Waits for the running calls, and closes the handle. New calls wait for <see cref="Resume"/>.</summary>
    public void Suspend()
    {
        lock (_gate)
        {
            _isSuspended = true;
            while (_calls > 0)
            {
                Monitor.Wait(_gate);
            }

            _needsReopen = true;
            _file.Dispose();
        }
    }

    /// <summary>Opens the file at its current path. If that fails, each later call retries.</summary>
    public void Resume()
    {
        lock (_gate)
        {
            _isSuspended = false;
            Monitor.PulseAll(_gate);
            try
            {
                Reopen();
            }
            catch (IOException)
            {
                // Another program may have opened the file while it was closed. The rename itself has not failed.
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _file.Dispose();
        }

        paths.Remove(this);
    }

    private void Reopen()
    {
        if (_needsReopen && !_isDisposed)
        {
            _file = disk.Open(Path, mode == FileOpen.Read ? mode : FileOpen.ReadWrite);
            _needsReopen = false;
        }
    }

    /// <summary>Keeps the handle open for one call.</summary>
    private readonly ref struct Call
    {
        private readonly ReopenableFile _owner;

        public Call(ReopenableFile owner)
        {
            _owner = owner;
            lock (owner._gate)
            {
                while (owner._isSuspended)
                {
                    Monitor.Wait(owner._gate);
                }

                owner.Reopen();
                owner._calls++;
            }
        }

        public IDiskFile File => _owner._file;

        public void Dispose()
        {
            lock (_owner._gate)
            {
                if (--_owner._calls == 0 && _owner._isSuspended)
                {
                    Monitor.PulseAll(_owner._gate);
                }
            }
        }
    }
}
