using System.IO.Hashing;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Crashes;

/// <summary>The numbers are stored.</summary>
internal enum WorkKind : byte
{
    /// <summary>Of a client's call, a timer, a message or a step, also in a transaction.</summary>
    Handler = 0,

    /// <summary>The function or deliverer that carries a call to another system.</summary>
    Call = 1,
    Consumer = 2,
    Migration = 3,
}

/// <summary>How much work of one kind and name is meant, from the widest to the narrowest. The numbers are stored.</summary>
internal enum Scope
{
    Type = 0,
    Entity = 1,
    Request = 2,
}

/// <summary>Names a run of the application's code, so that its repetition on any node has the same name.</summary>
/// <param name="Name">Of the request or the consumer.</param>
/// <param name="Content">Tells requests of one name apart. It is too short to hold their data.</param>
internal readonly record struct Work(WorkKind Kind, ByteString Entity, string Name, ushort Content)
{
    private ReadOnlySpan<byte> TypePrefix => Entity.Span[..(Entity.Span.IndexOf((byte)'/') + 1)];

    public static Work Of(WorkKind kind, ByteString entity, Message message) =>
        new(kind, entity, message.Name, (ushort)XxHash3.HashToUInt64(message.Json.Span));

    public static Work MigrationOf(ByteString entity) => new(WorkKind.Migration, entity, Name: "", Content: 0);

    /// <summary>The narrowest scope that holds both; null if none does.</summary>
    public Scope? SharedScope(in Work other)
    {
        if (Kind != other.Kind || Name != other.Name || !TypePrefix.SequenceEqual(other.TypePrefix))
        {
            return null;
        }

        if (Entity != other.Entity)
        {
            return Scope.Type;
        }

        return Content == other.Content ? Scope.Request : Scope.Entity;
    }

    /// <summary>What all work of the scope has in common.</summary>
    public Work WidenTo(Scope scope) => scope switch
    {
        Scope.Request => this,
        Scope.Entity => this with { Content = 0 },
        _ => this with { Entity = ByteString.CopyFrom(TypePrefix), Content = 0 },
    };

    public override string ToString()
    {
        string what = Kind switch
        {
            WorkKind.Handler when Name == StepDue.MessageName => "the next step of",
            WorkKind.Handler => $"the request {Name} to",

            // A call that wants an answer is stored under the name of that.
            WorkKind.Call when Name.Split('<', 2) is ["Answer", [.. var request, '>']] => $"the call {request} of",
            WorkKind.Call => $"the call {Name} of",
            WorkKind.Consumer => $"the consumer '{Name}' at an event of",
            _ => "the migration of",
        };
        return string.Concat($"{what} '{Entity.ToStringUtf8()}'".Select(letter => char.IsControl(letter) ? ' ' : letter));
    }
}
