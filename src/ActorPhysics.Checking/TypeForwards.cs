using System.Runtime.CompilerServices;

// Programs compiled against 0.4.0 look for these types in this assembly.
[assembly: TypeForwardedTo(typeof(ActorPhysics.Checking.Diagnosis.Diagnosis))]
[assembly: TypeForwardedTo(typeof(ActorPhysics.Checking.Diagnosis.Evidence))]
[assembly: TypeForwardedTo(typeof(ActorPhysics.Checking.Diagnosis.FailureClass))]
[assembly: TypeForwardedTo(typeof(ActorPhysics.Checking.Diagnosis.Symptom))]
