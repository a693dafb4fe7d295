using ActorPhysics.Core.Time;

namespace ActorPhysics.Core.Transactions;

/// <summary>What a group has forgotten of transactions.</summary>
/// <param name="Through">Parts whose horizon was later than this are all remembered; <c>default</c> when nothing was ever forgotten.</param>
/// <param name="LagMs">By how many milliseconds forgetting is behind the log's time, because the log stood still.</param>
internal readonly record struct ForgottenParts(LogTime Through, ulong LagMs);
