namespace Barnabas.Base.Text;

/// <summary>Suggests the intended name for a misspelled one. Stateless.</summary>
public static class NearestName
{
    private const int MaxLength = 256;

    /// <summary>
    /// Returns the known name closest to <paramref name="name"/>, or null if none is close enough. The allowed edit distance (insertions,
    /// deletions, substitutions and transpositions) is 1 for names of up to 4 characters, 2 for up to 11, and 3 for longer names. Case is
    /// ignored, and hyphens and underscores match dots.
    /// </summary>
    public static string? Find(string name, IEnumerable<string> known)
    {
        if (name.Length > MaxLength)
        {
            return null;
        }

        string? nearest = null;
        var bestDistance = name.Length switch
        {
            < 5 => 2,
            < 12 => 3,
            _ => 4,
        };
        foreach (var candidate in known)
        {
            if (Math.Abs(candidate.Length - name.Length) >= bestDistance)
            {
                continue;
            }

            var distance = GetEditDistance(name, candidate);
            if (distance < bestDistance)
            {
                bestDistance = distance;
                nearest = candidate;
            }
        }

        return nearest;
    }

    private static int GetEditDistance(string from, string to)
    {
        var beforeLast = new int[to.Length + 1];
        var last = new int[to.Length + 1];
        var row = new int[to.Length + 1];
        for (var j = 0; j <= to.Length; j++)
        {
            last[j] = j;
        }

        for (var i = 1; i <= from.Length; i++)
        {
            row[0] = i;
            for (var j = 1; j <= to.Length; j++)
            {
                var replaced = last[j - 1] + (IsSame(from[i - 1], to[j - 1]) ? 0 : 1);
                row[j] = Math.Min(replaced, Math.Min(last[j], row[j - 1]) + 1);
                if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1])
                {
                    row[j] = Math.Min(row[j], beforeLast[j - 2] + 1);
                }
            }

            (beforeLast, last, row) = (last, row, beforeLast);
        }

        return last[to.Length];
    }

    private static bool IsSame(char left, char right) => Normalize(left) == Normalize(right);

    private static char Normalize(char letter) => letter is '_' or '-' ? '.' : char.ToLowerInvariant(letter);
}
