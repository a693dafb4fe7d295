using System.Data.Common;

namespace ActorPhysics.Entities.Events;

/// <summary>Tells which kind of constraint has rejected a statement. SQLite has no SQL states, and says that only in its message.</summary>
internal static class ConstraintErrors
{
    public const string ForeignKeyAdvice = " If that concerns the row of an erased entity, declare 'on delete cascade' or 'on delete set null', "
        + "and insert a placeholder before you refer to a row. See docs/guide/entities-events.md.";

    public static bool IsOfUniqueValue(DbException? error) => Is(error, "23505", "UNIQUE constraint failed");

    public static bool IsOfForeignKey(DbException? error) => Is(error, "23503", "FOREIGN KEY constraint failed");

    private static bool Is(DbException? error, string sqlState, string inSqlite) =>
        error is { SqlState: null } ? error.Message.Contains(inSqlite, StringComparison.Ordinal) : error?.SqlState == sqlState;
}
