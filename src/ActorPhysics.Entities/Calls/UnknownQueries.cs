using ActorPhysics.Client;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Calls;

/// <summary>Recognizes how a leader of an earlier release answers a query that it does not know.</summary>
internal static class UnknownQueries
{
    public static bool Explain(RequestRefusedException refusal) => refusal.Outcome == ResponseOutcome.BadRequest
        || (refusal.Outcome == ResponseOutcome.Refused && refusal.Message.Contains(EntityRequests.Malformed, StringComparison.Ordinal));
}
