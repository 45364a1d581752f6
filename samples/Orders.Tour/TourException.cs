namespace Orders.Tour;

/// <summary>A step of the tour did not have the result that it describes.</summary>
public sealed class TourException(string message) : Exception(message)
{
    /// <summary>Throws unless <paramref name="actual"/> has exactly the expected items, in any order.</summary>
    public static void ThrowIfDifferent<T>(string subject, IEnumerable<T> expected, IEnumerable<T> actual)
    {
        if (!expected.Order().SequenceEqual(actual.Order()))
        {
            throw new TourException($"{subject} should be [{string.Join(", ", expected)}], but are [{string.Join(", ", actual)}].");
        }
    }
}
