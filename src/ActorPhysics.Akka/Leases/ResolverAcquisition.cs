using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Platform;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.SBR;
using Akka.Coordination;

namespace ActorPhysics.Akka.Leases;

/// <summary>
/// Acquires the lease of Akka's <c>lease-majority</c> resolver. That resolver asks once, and downs its own side unless it gets the lease. So the answer is
/// false only once a holder has shown itself alive on another side, which takes more than one look at the record.
/// </summary>
/// <param name="outagePatience">How long the group may fail to answer, as during an election. A side without its quorum is downed this much later.</param>
/// <param name="allyPatience">How long to wait for a holder on this side, which keeps the lease for a while after an earlier decision.</param>
/// <param name="isAlly">Whether an owner is a member that all members reach.</param>
internal sealed class ResolverAcquisition(Func<MonotonicTime> clock, TimeSpan pause, TimeSpan outagePatience, TimeSpan allyPatience, Func<string, bool> isAlly)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    /// <returns>Null for any other lease.</returns>
    public static ResolverAcquisition? For(LeaseSettings lease, ActorSystem system)
    {
        if (!system.Settings.HasCluster || !string.Equals(
            system.Settings.Config.GetString("akka.cluster.split-brain-resolver.active-strategy"), SplitBrainResolverSettings.LeaseMajorityName, StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        // The other side starts this side's singletons one more stable-after later, so half of that is safe.
        var resolver = new SplitBrainResolverSettings(system.Settings.Config);
        return resolver.LeaseMajoritySettings is var own && own.SafeLeaseName(system.Name) == lease.LeaseName
            ? new ResolverAcquisition(BootClock.Read, Pause, resolver.DowningStableAfter / 2, own.ReleaseAfter + resolver.DowningStableAfter, owner => IsReachable(system, owner))
            : null;
    }

    /// <param name="attempt">Tries once, for at most the given time.</param>
    /// <param name="seen">The record that the last attempt saw.</param>
    /// <exception cref="LeaseException">The group does not answer, or refuses.</exception>
    public async Task<bool> RunAsync(Func<TimeSpan, Task<bool>> attempt, Func<LeaseRecord?> seen)
    {
        MonotonicTime began = clock(), answered = began;
        LeaseRecord? former = null;
        while (true)
        {
            try
            {
                TimeSpan left = outagePatience - clock().Since(answered);
                if (await attempt(left > TimeSpan.Zero ? left : TimeSpan.Zero).ConfigureAwait(false))
                {
                    return true;
                }

                // An attempt takes a record over once it has been unchanged for its timeout.
                LeaseRecord? record = seen();
                answered = clock();
                if (former is not null && record is not null && record != former && !(isAlly(record.Owner) && answered.Since(began) < allyPatience))
                {
                    return false;
                }

                former = record;
            }
            catch (LeaseTimeoutException) when (clock().Since(answered) < outagePatience)
            {
                // The member that was lost may have led the group.
            }

            await Task.Delay(pause, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private static bool IsReachable(ActorSystem system, string owner) =>
        Cluster.Get(system).State is var state && state.Members.Except(state.Unreachable).Any(member => member.Status == MemberStatus.Up && member.Address.HostPort() == owner);
}
