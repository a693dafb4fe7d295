using System.Data.Common;
using System.Text.Json;

namespace ActorPhysics.Testing;

/// <summary>Puts paths into settings. They may contain backslashes, quotes and semicolons.</summary>
internal static class Quoted
{
    public static string Hocon(string text) => JsonSerializer.Serialize(text);

    /// <summary>The connection string of an SQLite file.</summary>
    public static string DataSource(string path) => new DbConnectionStringBuilder { ["Data Source"] = path }.ConnectionString;

    public static string HoconDataSource(string path) => Hocon(DataSource(path));
}
