namespace Barnabas.Simulation.Faults;

/// <summary>How a simulated process ends.</summary>
internal enum StopKind
{
    /// <summary>A clean shutdown.</summary>
    Clean,

    /// <summary>A process crash. Written data stays in the page cache.</summary>
    ProcessCrash,

    /// <summary>A power loss. Unflushed data may be lost.</summary>
    PowerLoss,
}
