using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Raft.Checkpointing;

/// <summary>
/// Writes the committed offset to its file after each commit, one write at a time. No commit waits for the write. Owned by the metadata
/// loop.
/// </summary>
/// <param name="context">The quorum state.</param>
/// <param name="executor">Reports write failures.</param>
/// <param name="background">Runs the writes.</param>
internal sealed class CommittedOffsetWriter(QuorumContext context, MetadataExecutor executor, Loop background)
{
    private long _written;
    private bool _isWriting,
        _isStopped;

    /// <summary>Starts a write if more of the log is both committed and durable.</summary>
    public void Update()
    {
        if (!_isWriting && !_isStopped)
        {
            Write();
        }
    }

    /// <summary>Starts a final write; <paramref name="stopped"/> runs after it on the background loop.</summary>
    public void Stop(Action stopped)
    {
        _isStopped = true;
        Write();
        background.Post(new ActionTask(stopped));
    }

    private void Write()
    {
        var image = context.Publisher.Image;
        var node = context.Node;
        if (image.EndOffset <= _written || image.EndOffset > node.Raft.StoredOffset || context.HasFailed)
        {
            return;
        }

        _written = image.EndOffset;
        _isWriting = true;
        background.Post(
            new ActionTask(() =>
                executor.RunGuarded(() =>
                {
                    try
                    {
                        node.Committed.File.Store(image.EndOffset, image.Epoch);
                    }
                    catch (ResourceExhaustedException)
                    {
                        // The old offset is still correct, and the next commit tries again.
                    }

                    executor.Post(() =>
                    {
                        _isWriting = false;
                        Update();
                    });
                })
            )
        );
    }
}
