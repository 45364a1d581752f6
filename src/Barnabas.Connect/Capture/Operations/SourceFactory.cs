using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql;
using Barnabas.Connect.Capture.PostgreSql;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.Operations;

/// <summary>Selects the source for the scheme of the <c>source</c> URL. Stateless.</summary>
internal static class SourceFactory
{
    /// <summary>Creates the source without connecting to it.</summary>
    /// <exception cref="ConnectException">A setting does not fit this kind of database.</exception>
    public static ISource Create(CaptureSettings settings) =>
        settings.Source.Kind == SourceKind.PostgreSql ? new PostgreSqlSource(settings) : new MySqlSource(settings);
}
