namespace ActorPhysics.Samples.Billing;

internal static class Refuse
{
    public static void If(bool condition, string reason)
    {
        if (condition)
        {
            throw new RefusedException(reason);
        }
    }
}
