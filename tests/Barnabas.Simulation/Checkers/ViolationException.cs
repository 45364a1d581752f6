using Barnabas.Base;
using Barnabas.Base.Failures;

namespace Barnabas.Simulation.Checkers;

/// <summary>Thrown when an invariant is violated. Ends the run of the seed.</summary>
internal sealed class ViolationException(Invariant invariant, string message) : FatalException($"{invariant} violated: {message}")
{
    public Invariant Invariant => invariant;

    /// <summary>Returns the invariant whose violation ended a run with the exception.</summary>
    public static Invariant Classify(Exception exception) =>
        exception switch
        {
            ViolationException violation => violation.Invariant,
            CheckFailedException => Invariant.InternalCheck,
            _ => Invariant.NoException,
        };
}
