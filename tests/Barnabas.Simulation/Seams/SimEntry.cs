namespace Barnabas.Simulation.Seams;

/// <summary>A file or a directory.</summary>
internal abstract class SimEntry
{
    /// <summary>Makes the entry and everything below it durable.</summary>
    public abstract void SyncAll();

    /// <summary>Makes a file's contents or a directory's entries durable.</summary>
    public abstract void Sync();
}
