using System.Globalization;
using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>The character set of each collation ID. The IDs differ between servers and versions. Immutable.</summary>
internal sealed class Collations(IReadOnlyDictionary<int, string> characterSets)
{
    public static Collations Load(MySqlSession session)
    {
        // From MariaDB 10.10, one collation has a separate ID for each character set, and COLLATIONS shows none of them.
        var table = session.IsMariaDb && session.Version >= new Version(10, 10) ? "COLLATION_CHARACTER_SET_APPLICABILITY" : "COLLATIONS";
        var names = new Dictionary<int, string>();
        foreach (var row in session.Query($"SELECT ID, CHARACTER_SET_NAME FROM information_schema.{table}"))
        {
            if (row is [var id, { } name] && int.TryParse(id, CultureInfo.InvariantCulture, out var number))
            {
                names[number] = name;
            }
        }

        return new Collations(names);
    }

    /// <summary>Returns the character set of a collation. The result is not supported if the ID is unknown.</summary>
    public CharacterSet GetCharacterSet(int collation) =>
        characterSets.TryGetValue(collation, out var name) ? CharacterSet.Get(name) : CharacterSet.CreateUnknown(collation);
}
