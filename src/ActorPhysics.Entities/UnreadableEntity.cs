using System.Text;
using ActorPhysics.Serialization.Stored;
using Google.Protobuf;

namespace ActorPhysics.Entities;

/// <summary>Something stored of an entity that this build cannot read.</summary>
/// <param name="Type">The entity's registered name.</param>
/// <param name="Part">What it is, such as <c>state</c>, <c>timer 'renewal'</c> or <c>message Credit</c>.</param>
/// <param name="Reason">Names the member at fault, and the remedy if there is one.</param>
/// <param name="Json">What is stored. <see cref="ToString"/> leaves it out, so that it does not reach a log by accident.</param>
public sealed record UnreadableEntity(string Type, string Id, string Part, string Reason, string Json)
{
    public override string ToString() => $"{Type}/{Id}, {Part}: {Reason}";

    internal static UnreadableEntity Of(ByteString key, string part, EntityException fault, ByteString json)
    {
        string[] names = key.ToStringUtf8().Split('/', 2);
        string reason = (fault.InnerException as EntityException ?? fault).Message;
        return new UnreadableEntity(names[0], names[1], part, reason, Encoding.UTF8.GetString(StateStamp.Remove(json.Span)));
    }
}
