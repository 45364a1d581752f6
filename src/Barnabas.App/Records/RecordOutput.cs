using System.Buffers;
using Barnabas.App.Output;

namespace Barnabas.App.Records;

/// <summary>Buffers formatted records for an output, and escapes control characters for a terminal. Used by one caller.</summary>
/// <param name="output">Disposed with this object.</param>
/// <param name="isTerminal">True to escape control characters.</param>
internal sealed class RecordOutput(Stream output, bool isTerminal) : IDisposable
{
    private const int BufferBytes = 64 * 1024;
    private readonly ArrayBufferWriter<byte> _lines = new(),
        _escaped = new();

    /// <summary>Writes to standard output.</summary>
    public RecordOutput()
        : this(new StandardOutput(), !Console.IsOutputRedirected) { }

    /// <summary>The buffer, to which callers append complete records.</summary>
    public IBufferWriter<byte> Lines => _lines;

    /// <summary>True when the buffer should be flushed.</summary>
    public bool IsFull => _lines.WrittenCount > BufferBytes;

    /// <summary>True if the reader of the output has exited. Any thread.</summary>
    public bool IsBroken => output is StandardOutput { IsBroken: true };

    /// <summary>Writes the buffer. After a failure, the buffer is empty too.</summary>
    /// <exception cref="IOException">The output failed.</exception>
    public void Flush()
    {
        try
        {
            if (isTerminal)
            {
                Terminal.Write(_lines.WrittenSpan, _escaped);
            }

            output.Write(isTerminal ? _escaped.WrittenSpan : _lines.WrittenSpan);
        }
        finally
        {
            _lines.ResetWrittenCount();
            _escaped.ResetWrittenCount();
        }
    }

    /// <summary>Waits up to a second for the reader of a pipe to read the output.</summary>
    /// <exception cref="BrokenPipeException">The reader has exited without reading all of it.</exception>
    public async Task WaitForReaderAsync()
    {
        const int pollMs = 5,
            maxPolls = 200;
        for (var polls = 0; polls < maxPolls && output is StandardOutput { HasUnreadBytes: true } pipe; polls++)
        {
            // HasUnreadBytes is checked again, because the reader may have read the rest and exited since the first check.
            if (pipe.IsBroken && pipe.HasUnreadBytes)
            {
                throw new BrokenPipeException();
            }

            await Task.Delay(pollMs).ConfigureAwait(false);
        }
    }

    /// <summary>Blocks until the reader of a pipe has taken all output. Returns immediately for other outputs.</summary>
    /// <exception cref="BrokenPipeException">The reader has exited without reading all of it.</exception>
    public void WaitUntilRead(CancellationToken cancellationToken)
    {
        const int yields = 200,
            maxSleepMs = 20;
        for (var polls = 0L; output is StandardOutput { HasUnreadBytes: true } pipe; polls++)
        {
            if (pipe.IsBroken && pipe.HasUnreadBytes)
            {
                throw new BrokenPipeException();
            }

            // A waiting reader takes the bytes within microseconds. A busy reader is polled less and less often.
            cancellationToken.ThrowIfCancellationRequested();
            Thread.Sleep((int)Math.Min(polls < yields ? 0 : 1 + ((polls - yields) / 10), maxSleepMs));
        }
    }

    /// <inheritdoc/>
    public void Dispose() => output.Dispose();
}
